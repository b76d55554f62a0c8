package service

import (
	"context"
	"net/http"
	"net/http/httptest"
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
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// startSingleLeader starts server 1 with the events and the quota of a configuration, and waits until it leads a cluster
// of its own.
func startSingleLeader(c *VirtualCluster, limits Config, backup *api.BackupSummary) *Service {
	c.Helper()
	s := StartWith(c, 1, func(config *Config) {
		config.Events, config.QuotaBytes = limits.Events, limits.QuotaBytes
		config.Server.JournalBytes = 0 // saved events must stay valid although the journal is written
	})
	request := &api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}, Restore: backup}
	mustSucceed(c, errOf(s.cluster.Bootstrap(c.Ctx, request)))
	c.Until("it leads", func() bool { return errOf(s.cluster.host.view(c.Ctx, api.Freshness_LINEARIZABLE, 0)) == nil })
	return s
}

func restoreKey(t *testing.T, s *Service, summary *api.BackupSummary, key string) *api.RestoreResponse {
	t.Helper()
	part := kv.New(1)
	command, _ := kv.Put(key, []byte("saved"))
	part.Apply(1, command)
	response, err := s.cluster.restore(t.Context(), part.View(), summary, 0)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

// serveHTTP returns the status and the body of the answer to a request.
func serveHTTP(t *testing.T, s *Service, method, path, body string) (int, string) {
	t.Helper()
	response := httptest.NewRecorder()
	s.Handler().ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), method, path, strings.NewReader(body)))
	return response.Code, response.Body.String()
}

func TestAClusterServesNoClientUntilItsBackupIsRestored(t *testing.T) {
	t.Parallel()
	summary := &api.BackupSummary{Items: 2, Digest: []byte{1}}
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{}, summary)
		restoreKey(c.T, s, summary, "a")
		if err := s.Close(c.Ctx); err != nil {
			c.Fatal(err)
		}
		if left, err := ReadDiskForRecovery(c, 1); err != nil || left.Warning == nil {
			c.Errorf("half a restore is recovered without a warning: %v", err)
		}
		s = startSingleLeader(c, Config{}, nil)
		for _, request := range []string{"GET /v1/keys/b", "GET /v1/keys/b?stale", "GET /v1/keys", "PUT /v1/keys/b", "DELETE /v1/keys/a", "GET /v1/watch", "POST /v1/sessions"} {
			method, path, _ := strings.Cut(request, " ")
			if status, body := serveHTTP(c.T, s, method, path, ""); status != http.StatusServiceUnavailable || !strings.Contains(body, protocol.Restoring) {
				c.Errorf("%s: %d %s", request, status, body)
			}
		}
		_, err := s.cluster.Add(c.Ctx, &api.AddRequest{Id: 2, Incarnation: 1, Address: memhosts.PeerAddress(2)})
		if reason, _ := errorinfo.Reason(err); reason != protocol.Restoring {
			c.Errorf("a new member: %v", err)
		}
		for _, other := range []*api.BackupSummary{nil, {Items: 2, Digest: []byte{2}}} {
			if reason, _ := errorinfo.Reason(s.cluster.host.checkExpectedBackup(c.Ctx, other)); reason != protocol.BadBackup {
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

func TestARestoredClusterRefusesUnencodedSessionNumbers(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{}, &api.BackupSummary{})
		opened, err := s.cluster.host.OpenSession(c.Ctx, nil)
		if err != nil {
			c.Fatal(err)
		}
		index, _, _ := sessionCodecOf(1).decode(&api.Session{Id: opened.GetId(), Sequence: 1})
		if _, why := sendPutInSession(c.T, s, "foreign", index, 1); why != protocol.SessionEnded {
			c.Errorf("a command of the original cluster is refused with %q", why)
		}
		if _, why := sendPutInSession(c.T, s, "own", opened.GetId(), 1); why != "" {
			c.Error(why)
		}
	})
}

func staleReadAt1(c *VirtualCluster) error {
	return errOf(clusterServerOf(c, 1).host.Get(c.Ctx, &api.GetRequest{Key: "a", Freshness: api.Freshness_STALE}))
}

func TestTheGateOpensWithTheLastItemOfTheRightBackup(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		summary := &api.BackupSummary{Items: 2, Digest: []byte{1}}
		expectSources := func(withoutSummary string) {
			for backup, reason := range map[*api.BackupSummary]string{
				summary: "", nil: withoutSummary, {Items: 3, Digest: []byte{1}}: protocol.BadBackup, {Items: 2, Digest: []byte{2}}: protocol.BadBackup,
			} {
				expectOutcome(c, clusterServerOf(c, 1).host.checkExpectedBackup(c.Ctx, backup), reason, "")
			}
		}
		expectOutcome(c, clusterServerOf(c, 1).host.checkExpectedBackup(c.Ctx, summary), protocol.NoCluster, "")
		bootstrapAt(c, 1, 1, summary)
		mustSucceed(c, c.Services[1].Ready(c.Ctx))
		expectOutcome(c, staleReadAt1(c), protocol.Restoring, "has 0 of 2 keys")
		restoreKey(c.T, c.Services[1], summary, "a")
		c.Restart(1)
		mustSucceed(c, c.Services[1].Ready(c.Ctx))
		expectOutcome(c, staleReadAt1(c), protocol.Restoring, "has 1 of 2 keys")
		expectOutcome(c, errOf(clusterServerOf(c, 1).Add(c.Ctx, absentLearner(2))), protocol.Restoring, "")
		expectSources(protocol.BadBackup)
		expectDataFile(c, datadir.Restore, `{"cluster":7,"items":2,"digest":"AQ==","complete":false,"checksum":4209395872}`)
		restoreKey(c.T, c.Services[1], summary, "b")
		mustSucceed(c, staleReadAt1(c))
		expectSources("")
		expectDataFile(c, datadir.Restore, `{"cluster":7,"items":2,"digest":"AQ==","complete":true,"checksum":2727361192}`)
	})
}

func TestOnlyAnIncompleteRestoreOfItsClusterKeepsAServerFromStaleReads(t *testing.T) {
	WithServices(t, 2, shortLog, func(c *VirtualCluster) {
		c.Start(1)
		bootstrapAt(c, 1, 2, nil)
		bootstrapAt(c, 1, 2, &api.BackupSummary{Items: 1}) // too late
		mustSucceed(c, staleReadAt1(c))
		mustSucceed(c, clusterServerOf(c, 1).host.checkExpectedBackup(c.Ctx, &api.BackupSummary{Items: 5}))
		for record, reason := range map[string]string{
			`{"cluster":8,"items":1}`: "", `{"cluster":7,"items":1,"complete":true}`: "",
			`{"cluster":7,"items":1}`: protocol.NoLeader, // the restore may have ended at the others
		} {
			c.WriteFile(1, memcluster.Path(datadir.Restore), []byte(record))
			c.Restart(1)
			expectOutcome(c, staleReadAt1(c), reason, "")
		}
	})
}

func TestARecordOfARestoreThatCantBeReadOrWrittenIsAnError(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		name := memcluster.Path(datadir.Restore)
		mustSucceed(c, c.Files(1).MkdirAll(name, 0o700))
		expectOutcome(c, c.TryStart(1), "", datadir.Restore+" can't be read: read ")
		mustSucceed(c, c.Files(1).Rename(name, name+".part"))
		c.WriteFile(1, name, []byte("{"))
		expectOutcome(c, c.TryStart(1), "", datadir.Restore+" can't be read: unexpected EOF; delete it if")
		mustSucceed(c, c.Files(1).Remove(name))
		c.Start()
		expectOutcome(c, errOf(clusterServerOf(c, 1).Bootstrap(c.Ctx, bootstrapRequest(memcluster.ID, 1, &api.BackupSummary{}))), protocol.Internal, datadir.Restore+" can't be written")
		if time.Sleep(time.Second); c.Status(1).Identity.Cluster != 0 {
			c.Errorf("the server has become %+v", c.Status(1).Identity)
		}
	})
}

// A delayingContext calls a function whenever a request is about to wait.
type delayingContext struct {
	context.Context
	delay func()
}

func (d delayingContext) Done() <-chan struct{} {
	d.delay()
	return d.Context.Done()
}

func TestNoClientDeletesAKeyThatADelayedPutOfARestoreWouldBringBack(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		summary, at := &api.BackupSummary{Items: 1}, clusterServerOf(c, 1)
		bootstrapAt(c, 1, 1, summary)
		mustSucceed(c, c.Services[1].Ready(c.Ctx))
		expectOutcome(c, staleReadAt1(c), protocol.Restoring, "has 0 of 1 keys")
		remove := func() error { return errOf(at.host.Delete(c.Ctx, &api.DeleteRequest{Key: "a"})) }
		delayed := delayingContext{c.Ctx, sync.OnceFunc(func() {
			restoreKey(c.T, c.Services[1], summary, "a")
			expectOutcome(c, remove(), protocol.Restoring, "has all keys")
		})}
		if put, err := at.restoreItem(delayed, &kv.Item{Key: "a"}, summary, 0); err != nil || put.GetSwapped() {
			c.Errorf("the delayed put: %v, %v", put, err)
		}
		mustSucceed(c, remove())
	})
}

func TestADelayedPutOfARestoreBringsBackNoKeyThatWasDeletedUnderAnotherLeader(t *testing.T) {
	WithServices(t, 2, shortLog, func(c *VirtualCluster) {
		c.Start()
		summary := &api.BackupSummary{Items: 1}
		bootstrapAt(c, 1, 2, summary)
		bootstrapAt(c, 2, 2, summary)
		first, other := c.Leader(), c.Follower()
		at, delayedOnce := clusterServerOf(c, first).host, false
		delayed := delayingContext{c.Ctx, func() {
			if at.gate.Puts() == 0 || delayedOnce {
				return
			}
			delayedOnce = true
			expectTransfer(c, first, uint32(other), uint32(other))
			expectRestored(c.Ctx, c.T, c.Services[other], backupWithKeys("a"), summary, "1 restored")
			mustSucceed(c, errOf(clusterServerOf(c, other).host.Delete(c.Ctx, &api.DeleteRequest{Key: "a"})))
			expectTransfer(c, other, uint32(first), uint32(first))
		}}
		expectRestored(delayed, c.T, c.Services[first], backupWithKeys("a"), summary, protocol.NoLeader)
		expectRestored(c.Ctx, c.T, c.Services[first], backupWithKeys("a"), summary, "0 restored, 1 present")
		if items := at.machine.view().Items(); items != 0 {
			c.Error("the key is back")
		}
	})
}
