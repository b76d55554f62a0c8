package keyrestore_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func restoreKey(t *testing.T, s *service.Service, summary *api.BackupSummary, key string) *api.RestoreResponse {
	t.Helper()
	part := kv.New(1)
	command, _ := kv.Put(key, []byte("saved"))
	part.Apply(1, command)
	response, err := fixtures.RestorerOf(s).RestoreView(t.Context(), part.View(), summary, 0)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

func TestAClusterServesNoClientUntilItsBackupIsRestored(t *testing.T) {
	t.Parallel()
	summary := &api.BackupSummary{Items: 2, Digest: []byte{1}}
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		s := fixtures.StartSingleLeader(c, service.Config{}, summary)
		restoreKey(c.T, s, summary, "a")
		if err := s.Close(c.Ctx); err != nil {
			c.Fatal(err)
		}
		if left, err := fixtures.ReadDiskForRecovery(c, 1); err != nil || left.Warning == nil {
			c.Errorf("half a restore is recovered without a warning: %v", err)
		}
		s = fixtures.StartSingleLeader(c, service.Config{}, nil)
		for _, request := range []string{
			"GET /v1/keys/b", "GET /v1/keys/b?stale", "GET /v1/keys", "PUT /v1/keys/b", "DELETE /v1/keys/a", "GET /v1/watch", "POST /v1/sessions",
		} {
			method, path, _ := strings.Cut(request, " ")
			if status, body := fixtures.ServeHTTP(c.T, s, method, path, ""); status != http.StatusServiceUnavailable ||
				!strings.Contains(body, protocol.Restoring) {
				c.Errorf("%s: %d %s", request, status, body)
			}
		}
		_, err := s.Cluster().Add(c.Ctx, &api.AddRequest{Id: 2, Incarnation: 1, Address: memhosts.PeerAddress(2)})
		if reason, _ := errorinfo.Reason(err); reason != protocol.Restoring {
			c.Errorf("a new member: %v", err)
		}
		for _, other := range []*api.BackupSummary{nil, {Items: 2, Digest: []byte{2}}} {
			if reason, _ := errorinfo.Reason(fixtures.RestorerOf(s).CheckExpectedBackup(c.Ctx, other)); reason != protocol.BadBackup {
				c.Errorf("the backup %v is refused with %q", other, reason)
			}
		}

		caller := c.NewClient()
		found := make(chan bool)
		go func() {
			_, is, _ := caller.Get(c.Ctx, "b", client.Linearizable)
			found <- is
		}()
		restoreKey(c.T, s, summary, "b")
		if !<-found {
			c.Error("a client that waited has not found the last key")
		}
		if _, _, err := caller.Delete(c.Ctx, "b"); err != nil {
			c.Fatal(err)
		}
		if again := restoreKey(c.T, s, summary, "b"); again.GetRestored() != 0 {
			c.Error("a part that was sent again has brought a deleted key back")
		}
	})
}

func staleReadAt1(c *fixtures.Cluster) error {
	return expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Get(c.Ctx, &api.GetRequest{Key: "a", Freshness: api.Freshness_STALE}))
}

func TestTheGateOpensWithTheLastItemOfTheRightBackup(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		summary := &api.BackupSummary{Items: 2, Digest: []byte{1}}
		expectSources := func(withoutSummary string) {
			for backup, reason := range map[*api.BackupSummary]string{
				summary: "", nil: withoutSummary, {Items: 3, Digest: []byte{1}}: protocol.BadBackup,
				{Items: 2, Digest: []byte{2}}: protocol.BadBackup,
			} {
				expect.Outcome(c, fixtures.RestorerOf(c.Services[1]).CheckExpectedBackup(c.Ctx, backup), reason, "")
			}
		}
		expect.Outcome(c, fixtures.RestorerOf(c.Services[1]).CheckExpectedBackup(c.Ctx, summary), protocol.NoCluster, "")
		fixtures.BootstrapAt(c, 1, 1, summary)
		expect.Success(c, c.Services[1].Ready(c.Ctx))
		expect.Outcome(c, staleReadAt1(c), protocol.Restoring, "has 0 of 2 keys")
		restoreKey(c.T, c.Services[1], summary, "a")
		c.Restart(1)
		expect.Success(c, c.Services[1].Ready(c.Ctx))
		expect.Outcome(c, staleReadAt1(c), protocol.Restoring, "has 1 of 2 keys")
		expect.Outcome(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Add(c.Ctx, fixtures.AbsentLearner(2))), protocol.Restoring, "")
		expectSources(protocol.BadBackup)
		fixtures.ExpectDataFile(c, datadir.Restore, `{"cluster":7,"items":2,"digest":"AQ==","complete":false,"checksum":4209395872}`)
		restoreKey(c.T, c.Services[1], summary, "b")
		expect.Success(c, staleReadAt1(c))
		expectSources("")
		fixtures.ExpectDataFile(c, datadir.Restore, `{"cluster":7,"items":2,"digest":"AQ==","complete":true,"checksum":2727361192}`)
	})
}

func TestOnlyAnIncompleteRestoreOfItsClusterKeepsAServerFromStaleReads(t *testing.T) {
	fixtures.WithServices(t, 2, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start(1)
		fixtures.BootstrapAt(c, 1, 2, nil)
		fixtures.BootstrapAt(c, 1, 2, &api.BackupSummary{Items: 1}) // too late
		expect.Success(c, staleReadAt1(c))
		expect.Success(c, fixtures.RestorerOf(c.Services[1]).CheckExpectedBackup(c.Ctx, &api.BackupSummary{Items: 5}))
		for record, reason := range map[string]string{
			`{"cluster":8,"items":1}`: "", `{"cluster":7,"items":1,"complete":true}`: "",
			`{"cluster":7,"items":1}`: protocol.NoLeader, // the restore may have ended at the others
		} {
			c.WriteFile(1, memcluster.Path(datadir.Restore), []byte(record))
			c.Restart(1)
			expect.Outcome(c, staleReadAt1(c), reason, "")
		}
	})
}

func TestAFileInPlaceOfTheDataDirectoryGetsNoAdviceToDeleteData(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	expect.Success(t, os.WriteFile(file, nil, 0o600))
	_, err := service.New(&service.Config{Server: server.Config{Directory: file, Address: "127.0.0.1:0"}})
	if err == nil || strings.Contains(err.Error(), "empty the directories") {
		t.Errorf("got %v, want an error without the advice to empty directories", err)
	}
}

func TestARecordOfARestoreThatCantBeReadOrWrittenIsAnError(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		name := memcluster.Path(datadir.Restore)
		expect.Success(c, c.Files(1).MkdirAll(name, 0o700))
		expect.Outcome(c, c.TryStart(1), "", datadir.Restore+" can't be read: read ")
		expect.Success(c, c.Files(1).Rename(name, name+".part"))
		c.WriteFile(1, name, []byte("{"))
		expect.Outcome(c, c.TryStart(1), "", datadir.Restore+" can't be read: unexpected EOF; delete it if")
		expect.Success(c, c.Files(1).Remove(name))
		c.Start()
		expect.Outcome(c,
			expect.ErrOf(fixtures.ClusterServerOf(c, 1).Bootstrap(c.Ctx, fixtures.BootstrapRequest(memcluster.ID, 1,
				&api.BackupSummary{}))), protocol.Internal, datadir.Restore+" can't be written")
		if time.Sleep(time.Second); c.Status(1).Identity.Cluster != 0 {
			c.Errorf("the server has become %+v", c.Status(1).Identity)
		}
	})
}

func TestNoClientDeletesAKeyThatADelayedPutOfARestoreWouldBringBack(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		summary, at := &api.BackupSummary{Items: 1}, c.Services[1]
		fixtures.BootstrapAt(c, 1, 1, summary)
		expect.Success(c, c.Services[1].Ready(c.Ctx))
		expect.Outcome(c, staleReadAt1(c), protocol.Restoring, "has 0 of 1 keys")
		remove := func() error { return expect.ErrOf(fixtures.RequestsOf(at).Delete(c.Ctx, &api.DeleteRequest{Key: "a"})) }
		delayed := samples.DelayingContext{Context: c.Ctx, Delay: sync.OnceFunc(func() {
			restoreKey(c.T, c.Services[1], summary, "a")
			expect.Outcome(c, remove(), protocol.Restoring, "has all keys")
		})}
		if put, err := fixtures.RestorerOf(at).RestoreItem(delayed, &kv.Item{Key: "a"}, summary, 0); err != nil || put.GetSwapped() {
			c.Errorf("the delayed put: %v, %v", put, err)
		}
		expect.Success(c, remove())
	})
}

func TestADelayedPutOfARestoreBringsBackNoKeyThatWasDeletedUnderAnotherLeader(t *testing.T) {
	fixtures.WithServices(t, 2, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		summary := &api.BackupSummary{Items: 1}
		fixtures.BootstrapAt(c, 1, 2, summary)
		fixtures.BootstrapAt(c, 2, 2, summary)
		first, other := c.Leader(), c.Follower()
		at, delayedOnce := c.Services[first], false
		delayed := samples.DelayingContext{Context: c.Ctx, Delay: func() {
			if fixtures.RestorerOf(at).Gate().Puts() == 0 || delayedOnce {
				return
			}
			delayedOnce = true
			fixtures.ExpectTransfer(c, first, uint32(other), uint32(other))
			fixtures.ExpectRestored(c.Ctx, c.T, c.Services[other], fixtures.BackupWithKeys("a"), summary, "1 restored")
			expect.Success(c, expect.ErrOf(fixtures.RequestsOf(c.Services[other]).Delete(c.Ctx, &api.DeleteRequest{Key: "a"})))
			fixtures.ExpectTransfer(c, other, uint32(first), uint32(first))
		}}
		fixtures.ExpectRestored(delayed, c.T, c.Services[first], fixtures.BackupWithKeys("a"), summary, protocol.NoLeader)
		fixtures.ExpectRestored(c.Ctx, c.T, c.Services[first], fixtures.BackupWithKeys("a"), summary, "0 restored, 1 present")
		if items := fixtures.KeysOf(at).View().Items(); items != 0 {
			c.Error("the key is back")
		}
	})
}

// whileRestoring runs a test with the leader of a cluster that waits for the keys of a backup.
func whileRestoring(t *testing.T, test func(*fixtures.Cluster, *service.Service, *api.BackupSummary)) {
	t.Helper()
	fixtures.WithServices(t, 1, fixtures.WithRecorder, func(c *fixtures.Cluster) {
		c.Start()
		backup := &api.BackupSummary{Items: 1, Digest: []byte{1}}
		expect.Success(c, expect.ErrOf(c.Services[1].Cluster().Bootstrap(c.Ctx, &api.BootstrapRequest{
			Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}, Restore: backup,
		})))
		test(c, c.Services[c.Leader()], backup)
	})
}

func TestEachRequestBeforeTheEndOfARestoreIsCountedOnce(t *testing.T) {
	whileRestoring(t, func(c *fixtures.Cluster, s *service.Service, _ *api.BackupSummary) {
		_, _ = fixtures.RequestsOf(s).Put(c.Ctx, &api.PutRequest{Key: "k"})
		_, _ = fixtures.RequestsOf(s).Get(c.Ctx, &api.GetRequest{Key: "k"})
		if got := fixtures.CountedRefusals(c, s); got[recording.Restoring] != 2 {
			c.Errorf("got %v, want 2 refusals for the restore", got)
		}
	})
}

func TestTheRestoreItselfIsNotCountedAsARefusedRequest(t *testing.T) {
	whileRestoring(t, func(c *fixtures.Cluster, s *service.Service, backup *api.BackupSummary) {
		expect.Success(c, fixtures.RestorerOf(s).CheckExpectedBackup(c.Ctx, backup))
		if got := fixtures.CountedRefusals(c, s); got[recording.Restoring] != 0 {
			c.Errorf("got %v, want no refusal for the restore", got)
		}
	})
}

func TestOnlyALeaderCanTellThatARestoreHasNotEnded(t *testing.T) {
	fixtures.WithCluster(t, 2, nil, func(c *fixtures.Cluster) {
		id := c.Leader()
		expect.Success(c, fixtures.RestorerOf(c.Services[id]).Expect(&keyrestore.Record{Cluster: memcluster.ID, Items: 9}))
		if _, err := fixtures.RestorerOf(c.Services[id]).CreateItem(c.Ctx, &kv.Item{Key: "a"}, 0); err != nil {
			c.Error(err)
		}
		fixtures.ExpectExchanges(c, id, []fixtures.Exchange{{"GET /v1/keys/a", "", 503, "RESTORING|has 1 of 9 keys"}})
		fixtures.IsolateUntilLeaderless(c, id)
		fixtures.ExpectExchanges(c, id, []fixtures.Exchange{{"PUT /v1/keys/a", "", 503, "NO_LEADER"}})
	})
}
