package apierror

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/surface"
)

func TestErrorsKeepTheirPromises(t *testing.T) {
	p := surface.Promises{}
	for _, r := range errorReasons {
		p.Add(r.Reason, fmt.Sprintf("%s, HTTP %d", r.Code, r.HTTPStatus))
		if r.RetryDelay > 0 {
			p.Add(r.Reason+" says when to try again", "")
		}
	}
	p.Check(t, "errors", *update)
}
