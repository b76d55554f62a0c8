package keyrestore_test

import (
	"errors"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

func TestARestorePutsMissingKeysAndReportsHowFarItGot(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		s := c.Services[1]
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a", "b"), nil, "2 restored, 0 present")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a", "b", "c"), nil, "1 restored, 2 present")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a", "\xff"), nil, "BAD_KEY: ")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("d", "\xff"), nil,
			`OUTCOME_UNKNOWN: 1 of 2 keys were put, and perhaps some more: the key "\xff" is not UTF-8`)
		if items := fixtures.KeysOf(s).View().Items(); items != 4 {
			c.Errorf("the store has %d keys", items)
		}
	})
}

func TestARestoreIsRefusedUnlessALeaderGetsAWholeBackup(t *testing.T) {
	fixtures.WithServices(t, 1, func(_ raft.ID, config *service.Config) { config.QuotaBytes = 1 }, func(c *fixtures.Cluster) {
		c.Start()
		s, long := c.Services[1], make([]byte, keyrestore.UploadSlack+2)
		fixtures.ExpectRestored(c.Ctx, c.T, s, long[:9], nil, "NO_")
		c.Bootstrap(memcluster.ID)
		fixtures.ExpectRestored(c.Ctx, c.T, s, long[1:], nil, "BAD_BACKUP: these 4194305 bytes are not an intact backup: ")
		fixtures.ExpectRestored(c.Ctx, c.T, s, long, nil, "QUOTA_EXCEEDED: the backup is larger than the quota of 1 bytes")
		*fixtures.RestorerOf(s).QuotaBytes() = 0
		fixtures.ExpectRestored(c.Ctx, c.T, s, long, nil, "BAD_BACKUP: ")
		broken := &fixtures.ScriptedUpload{
			StreamInContext: samples.StreamInContext{Ctx: c.Ctx},
			Requests:        []*api.RestoreRequest{{Piece: fixtures.BackupWithKeys("a")}}, End: io.ErrClosedPipe,
		}
		if err := s.Cluster().Restore(broken); !errors.Is(err, io.ErrClosedPipe) || fixtures.KeysOf(s).View().Items() != 0 {
			c.Errorf("an upload that breaks off: %v", err)
		}
		c.Kill(1)
		fixtures.ExpectRestored(c.Ctx, c.T, s, long[:9], nil, "STOPPED: ")
	})
}

func TestARepeatedRestoreDoesNotBringBackDeletedKeys(t *testing.T) {
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		summary := &api.BackupSummary{Items: 3, Digest: []byte{1}}
		s := fixtures.BootstrapForBackup(c, summary)
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("x"), &api.BackupSummary{Items: 3},
			"BAD_BACKUP: this cluster was created for another backup")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a", "b"), summary, "2 restored, 0 present")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("c"), summary, "1 restored, 0 present")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("x"), summary, "0 restored, 1 present")
		if _, err := fixtures.RequestsOf(s).Delete(c.Ctx, &api.DeleteRequest{Key: "a"}); err != nil {
			c.Fatal(err)
		}
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a", "b"), summary, "0 restored, 2 present")
	})
}

func TestAClusterThatServesClientsDoesNotAdviseToEmptyItForAnotherBackup(t *testing.T) {
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		summary := &api.BackupSummary{Items: 1}
		s := fixtures.BootstrapForBackup(c, summary)
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a"), summary, "1 restored, 0 present")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("x"), &api.BackupSummary{Items: 2},
			"BAD_BACKUP: this cluster was created for another backup, of 1 keys: that restore has ended")
	})
}

func TestALeaderThatHasNotAppliedTheEndOfARestoreAgainPutsNoMoreKeys(t *testing.T) {
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		summary := &api.BackupSummary{Items: 1}
		s := fixtures.BootstrapForBackup(c, summary)
		expect.Success(c,
			fixtures.RestorerOf(s).Expect(&keyrestore.Record{Cluster: memcluster.ID, Items: 1, Complete: true})) // as after a restart
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a"), summary, "0 restored, 1 present")
	})
}

func TestAClusterThatWasNotCreatedForABackupDoesNotReportItsMissingKeysAsPresent(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		s, summary := c.Services[1], &api.BackupSummary{Items: 1}
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("other"), nil, "1 restored")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a"), summary, "BAD_BACKUP: the leader does not know")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys(), summary, "0 restored, 0 present")
	})
}
