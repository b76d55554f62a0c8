package local

import (
	"context"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
)

func TestChangesFromBeforeTheStartDoNotCountInTheRate(t *testing.T) {
	server := new(scripted.Fixed)
	at := scripted.Serve(t, server)
	server.Answer.Store(&api.StatusResponse{
		Cluster: 7, Id: 1, Role: "leader", Leader: 1, Term: 1, Settled: true, Revision: 1000,
		Members: []*api.Member{{Id: 1, ClientAddress: at, Part: api.Member_VOTER}},
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var out strings.Builder
	line := statusLine{out: &out, terminal: true}
	err := line.follow(ctx, scripted.ClientOf(t, at), []string{at}, func(uint32) error { cancel(); return nil })
	if got, want := out.String(), "revision 1000, 0 changes per second"; err != nil || !strings.Contains(got, want) {
		t.Errorf("got %q and %v, want it to contain %q", got, err, want)
	}
}
