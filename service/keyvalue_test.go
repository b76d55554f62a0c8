package service

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestCommandsBeyondTheLimitForPendingOnesAreRefused(t *testing.T) {
	var k keyValueServer
	k.clusterID.Store(1)
	k.pending.Store(pendingBytesMax)
	_, err := k.Put(t.Context(), &api.PutRequest{Key: "key"})
	if why, _ := errorinfo.Reason(err); why != protocol.Busy || k.pending.Load() != pendingBytesMax {
		t.Errorf("%v, and %d bytes wait", err, k.pending.Load())
	}
}
