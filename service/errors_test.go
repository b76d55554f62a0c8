package service

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

var update = flag.Bool("update", false, "write the table of docs/errors.md")

const (
	errorsPage  = "../docs/errors.md"
	tableBegins = "<!-- the table is written by `go test ./service -run Errors -update` -->\n"
)

func TestThePageOfErrorsIsComplete(t *testing.T) {
	var table strings.Builder
	table.WriteString("\n| reason | gRPC code, HTTP status, pause before a retry | meaning |\n|---|---|---|\n")
	for _, r := range refusals {
		again := ""
		if r.retry > 0 {
			again = ", " + r.retry.String()
		}
		fmt.Fprintf(&table, "| `%s` | %s, %d%s | %s |\n", r.reason, r.code, r.status, again, r.means)
	}
	page, err := os.ReadFile(errorsPage)
	if err != nil {
		t.Fatal(err)
	}
	text, held, found := strings.Cut(string(page), tableBegins)
	if !found {
		t.Fatalf("%s has no line %s", errorsPage, tableBegins)
	}
	if *update {
		if err := os.WriteFile(errorsPage, []byte(text+tableBegins+table.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if held != table.String() {
		t.Errorf("%s is stale: run `go test ./service -run Errors -update`", errorsPage)
	}
}

func TestEachRefusalOfTheCoreHasAReason(t *testing.T) {
	startup := map[raft.Code]bool{ // a server that meets these does not start, or stops, or never asked for it
		raft.SnapshotOutOfRange: true, raft.ClockUnfit: true, raft.BadSettings: true, raft.NoLease: true,
	}
	for code := raft.NotLeader; code <= raft.NotEmpty; code++ {
		why, _ := errorinfo.Reason(clientError(&server.Error{Code: code}))
		if why == protocol.Internal && !startup[code] && code != raft.WrongCluster && code != raft.WrongMember {
			t.Errorf("%v has no explanation", code)
		}
	}
	if why, _ := errorinfo.Reason(clientError(&server.Error{Code: raft.NotLeader, Unknown: true})); why != protocol.OutcomeUnknown {
		t.Errorf("an unknown outcome is explained as %s", why)
	}
}
