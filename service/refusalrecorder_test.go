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

func TestWritesBeyondTheQuotaAreCountedInTheSummaries(t *testing.T) {
	WithServices(t, 1, func(_ raft.ID, c *Config) { c.QuotaBytes, c.Server.JournalBytes = 1000, 0 }, func(c *VirtualCluster) {
		c.Start()
		c.Bootstrap(memcluster.ID)
		h := c.Services[c.Leader()].cluster.host
		for _, bytes := range []int{1, 2000, 2000, 1, 2000} {
			_, _ = h.Put(c.Ctx, &api.PutRequest{Key: "k", Value: make([]byte, bytes)})
		}
		time.Sleep(2 * monitorInterval)
		got := map[recording.Kind]uint32{}
		mustSucceed(c, h.owned.Recording(time.Hour, nil, func(_ string, content []byte) error {
			for summary := range recording.Decode(content) {
				for _, sign := range summary.Signs {
					got[sign.Kind] += sign.Count
				}
			}
			return nil
		}))
		if got[recording.FullQuota] != 3 {
			c.Errorf("got %v, want 3 refusals for the quota", got)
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
