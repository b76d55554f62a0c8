package apierror

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

var update = flag.Bool("update", false, "write the table of docs/reference/errors.md")

const (
	errorsPage  = "../../../docs/reference/errors.md"
	tableBegins = "<!-- the table is written by `go test ./service/internal/apierror -run Errors -update` -->\n"
)

func TestThePageOfErrorsIsComplete(t *testing.T) {
	var table strings.Builder
	table.WriteString("\n| reason | gRPC code, HTTP status, pause before a retry | meaning |\n|---|---|---|\n")
	for _, r := range errorReasons {
		again := ""
		if r.RetryDelay > 0 {
			again = ", " + r.RetryDelay.String()
		}
		fmt.Fprintf(&table, "| `%s` | %s, %d%s | %s |\n", r.Reason, r.Code, r.HTTPStatus, again, r.explanation)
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
		t.Errorf("%s is stale: run `go test ./service/internal/apierror -run Errors -update`", errorsPage)
	}
}

func TestAnEmptyServerReportsThatItHasNoCluster(t *testing.T) {
	got, want := Of(&server.Error{Code: raft.EmptyStore}).Error(), "this server belongs to no cluster"
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestEachRefusalOfTheCoreHasAReason(t *testing.T) {
	startup := map[raft.Code]bool{ // a server that meets these does not start, or stops, or never asked for it
		raft.SnapshotOutOfRange: true, raft.ClockUnfit: true, raft.BadSettings: true, raft.NoLease: true,
	}
	for code := raft.NotLeader; code <= raft.NotEmpty; code++ {
		why, _ := errorinfo.Reason(Of(&server.Error{Code: code}))
		if why == protocol.Internal && !startup[code] && code != raft.WrongCluster && code != raft.WrongMember {
			t.Errorf("%v has no explanation", code)
		}
	}
	if why, _ := errorinfo.Reason(Of(&server.Error{Code: raft.NotLeader, Unknown: true})); why != protocol.OutcomeUnknown {
		t.Errorf("an unknown outcome is explained as %s", why)
	}
}

func TestAnErrorReachesTheClientWithItsReasonTextAndMetadata(t *testing.T) {
	other, leader := errors.New("other"), map[string]string{"leader": "2", "address": "second:7400"}
	for _, c := range []struct {
		err      error
		reason   string
		metadata map[string]string
	}{
		{&server.Error{Unknown: true, Err: context.Canceled}, protocol.OutcomeUnknown, nil},
		{&server.Error{Err: context.DeadlineExceeded}, protocol.TimedOut, nil},
		{&server.Error{Err: context.Canceled}, protocol.Cancelled, nil},
		{&server.Error{Err: server.ErrClosed}, protocol.Stopped, nil},
		{&server.Error{Code: raft.HasStopped}, protocol.Stopped, nil},
		{&server.Error{Err: server.ErrBusy}, protocol.Busy, nil},
		{&server.Error{Err: server.ErrNotUpgraded}, protocol.NotUpgraded, nil},
		{&server.Error{Err: server.ErrSuperseded}, protocol.LeaderChanged, nil},
		{&server.Error{Code: raft.NotLeader, Err: other}, protocol.LeaderChanged, nil},
		{&server.Error{Code: raft.NotLeader}, protocol.NoLeader, nil},
		{&server.Error{Code: raft.NotLeader, Leader: 2, LeaderAddress: "second:7400"}, protocol.NotLeader, leader},
		{&server.Error{Code: raft.NoRoom, Err: other}, protocol.LogFull, nil},
		{&server.Error{Err: other}, protocol.Internal, nil},
		{&kv.KeySizeError{}, protocol.BadKey, nil},
		{&kv.ValueSizeError{Bytes: 1 << 21}, protocol.ValueTooLong, nil},
		{&kv.CompactedError{Since: 3, Oldest: 12}, protocol.Forgotten, map[string]string{"oldest": "12"}},
		{other, protocol.Internal, nil},
	} {
		converted := Of(c.err)
		reason, metadata := errorinfo.Reason(converted)
		if reason != c.reason || !maps.Equal(metadata, c.metadata) || status.Convert(converted).Message() != c.err.Error() {
			t.Errorf("%v: got %v with %s and %v, want %s and %v", c.err, converted, reason, metadata, c.reason, c.metadata)
		}
	}
	for _, err := range []error{nil, status.Error(codes.Aborted, "of another server")} {
		if converted := Of(err); !errors.Is(converted, err) {
			t.Errorf("%v became %v", err, converted)
		}
	}
}

func TestARefusalNamesAPauseOnlyIfARetryMaySucceed(t *testing.T) {
	for _, r := range errorReasons {
		refused := status.Convert(New(r.Reason, "text"))
		var pauses []time.Duration
		for _, detail := range refused.Details() {
			if retry, is := detail.(*errdetails.RetryInfo); is {
				pauses = append(pauses, retry.GetRetryDelay().AsDuration())
			}
		}
		if refused.Code() != r.Code || (len(pauses) == 0) != (r.RetryDelay == 0) || len(pauses) > 0 && pauses[0] != r.RetryDelay {
			t.Errorf("%s has the code %v and the pauses %v", r.Reason, refused.Code(), pauses)
		}
	}
}

func TestARefusalWhoseMetadataIsNotUTF8KeepsItsCodeAndText(t *testing.T) {
	refused := status.Convert(New(protocol.NotOperator, "text", "certificate", "\xff"))
	if refused.Code() != codes.PermissionDenied || refused.Message() != "text" {
		t.Errorf("got %v", refused)
	}
}

func TestTheGoClientHasAConstantForEachReasonThatItCanGet(t *testing.T) {
	source, err := os.ReadFile("../../../client/reasons.go")
	if err != nil {
		t.Fatal(err)
	}
	onlyOverHTTP := []string{protocol.WrongHost, protocol.WrongMethod, protocol.NotFound, protocol.Mismatch}
	for _, r := range errorReasons {
		got := strings.Contains(strings.ToUpper(string(source)), "\tREASON"+strings.ReplaceAll(r.Reason, "_", "")+" ")
		if want := !slices.Contains(onlyOverHTTP, r.Reason); got != want {
			t.Errorf("%s: got a constant in client/reasons.go: %v, want %v", r.Reason, got, want)
		}
	}
}
