package requests_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

func TestARestoreWaitsWhileTooManyCommandsArePending(t *testing.T) {
	t.Parallel()
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		s := fixtures.StartSingleLeader(c, service.Config{Events: 1}, nil)
		values := fixtures.RequestsOf(s)
		fixtures.PutKeys(c.T, s, "key")
		values.PendingBytes().Add(requests.PendingBytesMax)
		time.AfterFunc(500*time.Millisecond, func() { values.PendingBytes().Add(-requests.PendingBytesMax) })
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("another key"), nil, "1 restored")
	})
}

func TestARestoreThatWaitsBringsBackNoKeyThatWasDeletedAfterAnotherOneEnded(t *testing.T) {
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		summary, ended := &api.BackupSummary{Items: 1}, make(chan struct{})
		s := fixtures.BootstrapForBackup(c, summary)
		fixtures.RequestsOf(s).PendingBytes().Add(requests.PendingBytesMax)
		go func() {
			defer close(ended)
			fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a"), summary, "0 restored, 1 present")
		}()
		synctest.Wait()
		fixtures.RequestsOf(s).PendingBytes().Add(-requests.PendingBytesMax)
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a"), summary, "1 restored, 0 present")
		expect.Success(c, expect.ErrOf(fixtures.RequestsOf(s).Delete(c.Ctx, &api.DeleteRequest{Key: "a"})))
		<-ended
	})
}

func TestARestoreWaitsForPendingCommandsUntilItsDeadline(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		s := c.Services[1]
		fixtures.RequestsOf(s).PendingBytes().Add(requests.PendingBytesMax)
		time.AfterFunc(2*time.Second, func() { fixtures.RequestsOf(s).PendingBytes().Add(-requests.PendingBytesMax) })
		fixtures.ExpectRestored(fixtures.WithTimeout(c, time.Second), c.T, s, fixtures.BackupWithKeys("a"), nil, "BUSY: ")
		fixtures.ExpectRestored(c.Ctx, c.T, s, fixtures.BackupWithKeys("a"), nil, "1 restored, 0 present")
	})
}
