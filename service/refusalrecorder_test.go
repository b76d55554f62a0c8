package service

import (
	"crypto/x509"
	"io"
	"os"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
)

// countedRefusals returns what the summaries of a host count, once they include the present.
func countedRefusals(c *VirtualCluster, h *host) map[recording.Kind]uint32 {
	time.Sleep(2 * monitorInterval)
	counts := map[recording.Kind]uint32{}
	mustSucceed(c, h.owned.Recording(time.Hour, nil, func(_ string, content []byte) error {
		for summary := range recording.Decode(content) {
			for _, sign := range summary.Signs {
				counts[sign.Kind] += sign.Count
			}
		}
		return nil
	}))
	return counts
}

func withRecorder(_ raft.ID, c *Config) { c.Server.JournalBytes = 0 }

func TestWritesBeyondTheQuotaAreCountedInTheSummaries(t *testing.T) {
	withQuota := func(id raft.ID, c *Config) {
		withRecorder(id, c)
		c.QuotaBytes = 1000
	}
	WithServices(t, 1, withQuota, func(c *VirtualCluster) {
		c.Start()
		c.Bootstrap(memcluster.ID)
		h := c.Services[c.Leader()].cluster.host
		for _, bytes := range []int{1, 2000, 2000, 1, 2000} {
			_, _ = h.Put(c.Ctx, &api.PutRequest{Key: "k", Value: make([]byte, bytes)})
		}
		if got := countedRefusals(c, h); got[recording.FullQuota] != 3 {
			c.Errorf("got %v, want 3 refusals for the quota", got)
		}
	})
}

func TestALongListBeyondTheLimitIsCountedInTheSummaries(t *testing.T) {
	WithServices(t, 1, withRecorder, func(c *VirtualCluster) {
		c.Start()
		c.Bootstrap(memcluster.ID)
		h := c.Services[c.Leader()].cluster.host
		for _, key := range []string{"a", "b"} {
			mustSucceed(c, errOf(h.Put(c.Ctx, &api.PutRequest{Key: key})))
		}
		h.lists.Add(listsMax)
		defer h.lists.Add(-listsMax)
		_ = h.list(h.machine.view(), &api.RangeRequest{Limit: 1}, func(*api.RangeResponse) error { return nil })
		if got := countedRefusals(c, h); got[recording.TooManyClients] != 1 {
			c.Errorf("got %v, want one refusal for too many clients", got)
		}
	})
}

// whileRestoring runs a test with the leader of a cluster that waits for the keys of a backup.
func whileRestoring(t *testing.T, test func(*VirtualCluster, *host, *api.BackupSummary)) {
	t.Helper()
	WithServices(t, 1, withRecorder, func(c *VirtualCluster) {
		c.Start()
		backup := &api.BackupSummary{Items: 1, Digest: []byte{1}}
		mustSucceed(c, errOf(c.Services[1].cluster.Bootstrap(c.Ctx, &api.BootstrapRequest{
			Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}, Restore: backup,
		})))
		test(c, c.Services[c.Leader()].cluster.host, backup)
	})
}

func TestEachRequestBeforeTheEndOfARestoreIsCountedOnce(t *testing.T) {
	whileRestoring(t, func(c *VirtualCluster, h *host, _ *api.BackupSummary) {
		_, _ = h.Put(c.Ctx, &api.PutRequest{Key: "k"})
		_, _ = h.Get(c.Ctx, &api.GetRequest{Key: "k"})
		if got := countedRefusals(c, h); got[recording.Restoring] != 2 {
			c.Errorf("got %v, want 2 refusals for the restore", got)
		}
	})
}

func TestTheRestoreItselfIsNotCountedAsARefusedRequest(t *testing.T) {
	whileRestoring(t, func(c *VirtualCluster, h *host, backup *api.BackupSummary) {
		mustSucceed(c, h.checkExpectedBackup(c.Ctx, backup))
		if got := countedRefusals(c, h); got[recording.Restoring] != 0 {
			c.Errorf("got %v, want no refusal for the restore", got)
		}
	})
}

func TestAHandshakeThatMerelyEndsIsNoRefusal(t *testing.T) {
	for err, want := range map[error]recording.Kind{
		io.ErrUnexpectedEOF:    "",
		os.ErrDeadlineExceeded: "",
		errPlaintext:           recording.ClientCertificate,
		x509.CertificateInvalidError{Reason: x509.Expired}: recording.ClientCertificate,
	} {
		var got recording.Kind
		refusalRecorder(func(why recording.Kind) { got = why }).noteHandshake(err)
		if got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}
