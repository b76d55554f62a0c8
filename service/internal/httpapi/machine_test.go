package httpapi_test

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestACustomMachineTakesCommandsAndQueriesOverHTTP(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithRepeatingMachine, func(c *fixtures.Cluster) {
		opened, err := fixtures.RequestsOf(c.Services[1]).OpenSession(c.Ctx, nil)
		if err != nil {
			c.Fatal(err)
		}
		inSession := fmt.Sprint("POST /v1/apply?sequence=1&session=", opened.GetId())
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"POST /v1/apply?revision=1", "", 400, "a condition belongs in the command"},
			{"POST /v1/apply\nIf-Match: 1", "", 400, "nothing was applied"},
			{"POST /v1/apply\nContent-Range: bytes 1-1/2", "", 400, "send the whole value"},
			{"POST /v1/apply?session=1", "", 400, "both must be numbers"},
			{"POST /v1/apply?sequence=1&session=1", "", 409, "SESSION_ENDED"},
			{"POST /v1/apply", "a", 200, "Content-Type: application/octet-stream|\n\ncommand 1: a|!null"},
			{inSession, "b", 200, "command 2: b"},
			{inSession, "b", 200, "command 2: b"},
			{"POST /v1/query\nContent-Range: bytes 1-1/2", "", 400, "send the whole value"},
			{"POST /v1/query?stale=never", "", 400, "must be a time"},
			{"POST /v1/query?lease=1", "c", 200, "\n\nquestion 1: c"},
			{"GET /v1/keys/a", "", 501, "WRONG_MACHINE"},
			{"GET /v1/watch", "", 501, "WRONG_MACHINE"},
		})
	})
}
