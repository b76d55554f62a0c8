package operator

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestACommandWaitsForTheBootstrapAsLongAsItsTimeoutSays(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, _, end := WithStepTimeout(t.Context(), 5*time.Minute)
		defer end()
		begun := time.Now()
		err := UntilBootstrapped(ctx, func() error {
			environment.Sleep(ctx, time.Minute)
			return &client.Error{Reason: protocol.NoCluster}
		})
		if waited := time.Since(begun); err == nil || waited != 5*time.Minute {
			t.Errorf("got %v after %v, want the refusal after 5m", err, waited)
		}
	})
}
