package operator

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/ops/formation"
)

func TestABackupMayExceedTheQuotaOnlyByTheReserveForLocks(t *testing.T) {
	servers := []formation.Observed{{Status: &api.StatusResponse{QuotaBytes: 1000}}}
	for _, row := range []struct {
		bytes, expiring uint64
		want            bool
	}{{1000, 0, true}, {1001, 0, false}, {3000, 1, true}, {4 << 20, 50_000, false}} {
		err := checkRoom(&backupfile.Summary{OfStore: true, Bytes: row.bytes, Expiring: row.expiring}, servers)
		if got := err == nil; got != row.want {
			t.Errorf("%d bytes with %d keys that expire fit: got %v, want %v", row.bytes, row.expiring, got, row.want)
		}
	}
}

func TestNoQuotaLimitsABackupIfOneServerHasNone(t *testing.T) {
	servers := []formation.Observed{{Status: &api.StatusResponse{}}, {Status: &api.StatusResponse{QuotaBytes: 1000}}}
	if err := checkRoom(&backupfile.Summary{OfStore: true, Bytes: 2000}, servers); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
