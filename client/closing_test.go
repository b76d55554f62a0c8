package client

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestARequestThatChoseItsServerBeforeCloseOpensNoPipelineAfterIt(t *testing.T) {
	c, err := New(&Config{Servers: []string{"never-dialled.invalid:1"}, Proxy: "none"})
	if err != nil {
		t.Fatal(err)
	}
	chosen, err := c.servers.next(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	_, err = chosen.roundTrip(t.Context(), "", &api.Question{})
	if failure := errorOf(err); failure.Unknown || failure.Message != ErrClosed.Error() {
		t.Fatalf("got %v, want a request that was not sent because the client is closed", err)
	}
}
