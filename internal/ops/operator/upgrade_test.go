package operator

import (
	"errors"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
)

func TestAFinalizationWhoseAnswerIsLostMayHaveHappened(t *testing.T) {
	t.Parallel()
	servers, c := scripted.ServeFixed(t, 1)
	for code, want := range map[codes.Code]bool{codes.Unavailable: true, codes.Internal: true, codes.FailedPrecondition: false} {
		err := finalizeAtLeader(t.Context(), c, servers, func(api.ClusterClient) error { return status.Error(code, "failed") })
		if errors.As(err, new(PartialError)) != want {
			t.Errorf("%v: got %v", code, err)
		}
	}
}
