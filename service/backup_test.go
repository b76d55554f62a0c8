package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestARestoreWaitsWhileTooManyCommandsArePending(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{Events: 1}, nil)
		values := s.cluster.host
		putKeys(c.T, s, "key")
		backup := kv.New(1)
		put, err := kv.Put("another key", nil)
		if err != nil {
			c.Fatal(err)
		}
		backup.Apply(1, put)
		values.pendingBytes.Add(pendingBytesMax)
		time.AfterFunc(500*time.Millisecond, func() { values.pendingBytes.Add(-pendingBytesMax) })
		if r, err := s.cluster.restore(c.Ctx, backup.View(), nil, 0); err != nil || r.GetRestored() != 1 {
			c.Errorf("%v, %v", r, err)
		}
	})
}

// A scriptedUpload is the stream of a restore. It ends with its error after the last request.
type scriptedUpload struct {
	streamInContext
	requests []*api.RestoreRequest
	end      error
	response *api.RestoreResponse
}

func (u *scriptedUpload) Recv() (*api.RestoreRequest, error) {
	if len(u.requests) == 0 {
		return nil, u.end
	}
	next := u.requests[0]
	u.requests = u.requests[1:]
	return next, nil
}

func (u *scriptedUpload) SendAndClose(response *api.RestoreResponse) error {
	u.response = response
	return nil
}

// backupWithKeys returns a backup of keys with empty values.
func backupWithKeys(keys ...string) []byte {
	store := kv.New(1)
	for _, key := range keys {
		put, _ := kv.Put(key, nil)
		store.Apply(1, put)
	}
	return snapshotOf(store)
}

// expectRestored restores a backup in two pieces. The outcome is the start of an error, or the counts of the response.
func expectRestored(ctx context.Context, t *testing.T, s *Service, backup []byte, summary *api.BackupSummary, want string) {
	t.Helper()
	stream := &scriptedUpload{streamInContext: streamInContext{ctx: ctx}, end: io.EOF, requests: []*api.RestoreRequest{{Piece: backup[:1], Restore: summary}, {Piece: backup[1:]}}}
	got := reasonAndText(s.cluster.Restore(stream))
	if r := stream.response; r != nil {
		got += fmt.Sprintf("%d restored, %d present", r.GetRestored(), r.GetPresent())
	}
	if !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// bootstrapForBackup creates a cluster of one server that waits for a backup.
func bootstrapForBackup(c *VirtualCluster, summary *api.BackupSummary) *Service {
	c.Helper()
	c.Start()
	bootstrapAt(c, 1, 1, summary)
	return c.Services[c.Leader()]
}

func TestARestorePutsMissingKeysAndReportsHowFarItGot(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		s := c.Services[1]
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a", "b"), nil, "2 restored, 0 present")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a", "b", "c"), nil, "1 restored, 2 present")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a", "\xff"), nil, "BAD_KEY: ")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("d", "\xff"), nil, `OUTCOME_UNKNOWN: 1 of 2 keys were put, and perhaps some more: the key "\xff" is not UTF-8`)
		if items := s.cluster.host.machine.view().Items(); items != 4 {
			c.Errorf("the store has %d keys", items)
		}
	})
}

func TestARestoreIsRefusedUnlessALeaderGetsAWholeBackup(t *testing.T) {
	WithServices(t, 1, func(_ raft.ID, config *Config) { config.QuotaBytes = 1 }, func(c *VirtualCluster) {
		c.Start()
		s, long := c.Services[1], make([]byte, uploadSlack+2)
		expectRestored(c.Ctx, c.T, s, long[:9], nil, "NO_")
		c.Bootstrap(memcluster.ID)
		expectRestored(c.Ctx, c.T, s, long[1:], nil, "BAD_BACKUP: these 4194305 bytes are not an intact backup: ")
		expectRestored(c.Ctx, c.T, s, long, nil, "QUOTA_EXCEEDED: the backup is larger than the quota of 1 bytes")
		s.cluster.host.quota = quota{}
		expectRestored(c.Ctx, c.T, s, long, nil, "BAD_BACKUP: ")
		broken := &scriptedUpload{streamInContext: streamInContext{ctx: c.Ctx}, requests: []*api.RestoreRequest{{Piece: backupWithKeys("a")}}, end: io.ErrClosedPipe}
		if err := s.cluster.Restore(broken); !errors.Is(err, io.ErrClosedPipe) || s.cluster.host.machine.view().Items() != 0 {
			c.Errorf("an upload that breaks off: %v", err)
		}
		c.Kill(1)
		expectRestored(c.Ctx, c.T, s, long[:9], nil, "STOPPED: ")
	})
}

func TestARepeatedRestoreDoesNotBringBackDeletedKeys(t *testing.T) {
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		summary := &api.BackupSummary{Items: 3, Digest: []byte{1}}
		s := bootstrapForBackup(c, summary)
		expectRestored(c.Ctx, c.T, s, backupWithKeys("x"), &api.BackupSummary{Items: 3}, "BAD_BACKUP: this cluster was created for another backup")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a", "b"), summary, "2 restored, 0 present")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("c"), summary, "1 restored, 0 present")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("x"), summary, "0 restored, 1 present")
		if _, err := s.cluster.host.Delete(c.Ctx, &api.DeleteRequest{Key: "a"}); err != nil {
			c.Fatal(err)
		}
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a", "b"), summary, "0 restored, 2 present")
	})
}

func TestAClusterThatServesClientsDoesNotAdviseToEmptyItForAnotherBackup(t *testing.T) {
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		summary := &api.BackupSummary{Items: 1}
		s := bootstrapForBackup(c, summary)
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), summary, "1 restored, 0 present")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("x"), &api.BackupSummary{Items: 2}, "BAD_BACKUP: this cluster was created for another backup, of 1 keys: that restore has ended")
	})
}

func TestALeaderThatHasNotAppliedTheEndOfARestoreAgainPutsNoMoreKeys(t *testing.T) {
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		summary := &api.BackupSummary{Items: 1}
		s := bootstrapForBackup(c, summary)
		mustSucceed(c, s.cluster.host.gate.Expect(&keyrestore.Record{Cluster: memcluster.ID, Items: 1, Complete: true})) // as after a restart
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), summary, "0 restored, 1 present")
	})
}

func TestARestoreThatWaitsBringsBackNoKeyThatWasDeletedAfterAnotherOneEnded(t *testing.T) {
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		summary, ended := &api.BackupSummary{Items: 1}, make(chan struct{})
		s := bootstrapForBackup(c, summary)
		s.cluster.host.pendingBytes.Add(pendingBytesMax)
		go func() {
			defer close(ended)
			expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), summary, "0 restored, 1 present")
		}()
		synctest.Wait()
		s.cluster.host.pendingBytes.Add(-pendingBytesMax)
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), summary, "1 restored, 0 present")
		mustSucceed(c, errOf(s.cluster.host.Delete(c.Ctx, &api.DeleteRequest{Key: "a"})))
		<-ended
	})
}

func TestAClusterThatWasNotCreatedForABackupDoesNotReportItsMissingKeysAsPresent(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		s, summary := c.Services[1], &api.BackupSummary{Items: 1}
		expectRestored(c.Ctx, c.T, s, backupWithKeys("other"), nil, "1 restored")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), summary, "BAD_BACKUP: the leader does not know")
		expectRestored(c.Ctx, c.T, s, backupWithKeys(), summary, "0 restored, 0 present")
	})
}

func TestARestoreWaitsForPendingCommandsUntilItsDeadline(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		s := c.Services[1]
		s.cluster.host.pendingBytes.Add(pendingBytesMax)
		time.AfterFunc(2*time.Second, func() { s.cluster.host.pendingBytes.Add(-pendingBytesMax) })
		expectRestored(withTimeout(c, time.Second), c.T, s, backupWithKeys("a"), nil, "BUSY: ")
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), nil, "1 restored, 0 present")
	})
}

// A recordedDownload collects the pieces of a backup.
type recordedDownload struct {
	streamInContext
	pieces []*api.BackupResponse
	err    error
}

func (d *recordedDownload) Send(piece *api.BackupResponse) error {
	d.pieces = append(d.pieces, &api.BackupResponse{Piece: bytes.Clone(piece.GetPiece()), Cluster: piece.GetCluster(), Revision: piece.GetRevision()})
	return d.err
}

func TestWithoutAMajorityOnlyAStaleBackupHasAKnownOutcome(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		s := c.Services[c.Leader()]
		c.Kill(c.Follower())
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), nil, "OUTCOME_UNKNOWN: 0 of 1 keys were put, and perhaps some more: ")
		for _, stale := range []bool{true, false} {
			stream := &recordedDownload{streamInContext: streamInContext{ctx: c.Ctx}}
			if err := s.cluster.Backup(&api.BackupRequest{Stale: stale}, stream); (err == nil) != stale || (stream.pieces != nil) != stale {
				c.Errorf("stale: %v: %d pieces, %v", stale, len(stream.pieces), err)
			}
		}
	})
}

func TestABackupIsSentInPiecesOnceTheStoreIsComplete(t *testing.T) {
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		summary := &api.BackupSummary{Items: 1}
		s, stream := bootstrapForBackup(c, summary), &recordedDownload{streamInContext: streamInContext{ctx: c.Ctx}}
		if got := reasonAndText(s.cluster.Backup(&api.BackupRequest{}, stream)); !strings.HasPrefix(got, "RESTORING: ") {
			c.Errorf("during a restore: %q", got)
		}
		expectRestored(c.Ctx, c.T, s, backupWithKeys("a"), summary, "1 restored")
		s.cluster.host.Put(c.Ctx, &api.PutRequest{Key: "long", Value: make([]byte, backupPieceBytes)})
		err := s.cluster.Backup(&api.BackupRequest{}, stream)
		var backup []byte
		for _, piece := range stream.pieces {
			backup = append(backup, piece.GetPiece()...)
		}
		store := kv.New(1)
		if damage := store.Load(backup); err != nil || damage != statemachine.Intact || store.View().Items() != 2 || len(stream.pieces) != 2 {
			c.Errorf("%d pieces with %d keys: %v, %v", len(stream.pieces), store.View().Items(), damage, err)
		}
		if slices.ContainsFunc(stream.pieces, func(p *api.BackupResponse) bool { return p.GetCluster() != memcluster.ID || p.GetRevision() != 2 }) {
			c.Error("a piece names another cluster or revision")
		}
		broken := &recordedDownload{streamInContext: streamInContext{ctx: c.Ctx}, err: io.ErrClosedPipe}
		if err := s.cluster.Backup(&api.BackupRequest{}, broken); !errors.Is(err, io.ErrClosedPipe) || len(broken.pieces) != 1 {
			c.Errorf("to a client that has left: %d pieces, %v", len(broken.pieces), err)
		}
	})
}

// endsDisputed reads a whole backup, and reports whether its server has marked it.
func endsDisputed(ctx context.Context, c *VirtualCluster, at raft.ID) bool {
	backup, err := api.NewClusterClient(c.Dial(at)).Backup(ctx, &api.BackupRequest{})
	for err == nil {
		_, err = backup.Recv()
	}
	if !errors.Is(err, io.EOF) {
		c.Fatal(err)
	}
	return len(backup.Trailer().Get(protocol.DisputedTrailer)) > 0
}

// putWithOtherResult has one server find a key that the others lack.
func putWithOtherResult(c *VirtualCluster, id raft.ID) {
	wrong := clusterServerOf(c, id)
	mustSucceed(c, wrong.server.Read(c.Ctx, raft.Linearizable, func() { wrong.host.machine.Apply(0, directPut("key")) }))
	mustSucceed(c, errOf(api.NewKeyValueClient(c.Dial(1)).Put(c.Ctx, &api.PutRequest{Key: "key"})))
	time.Sleep(5 * time.Second)
}

func TestABackupOfDataThatDiffersIsMarkedAlsoIfItIsForwarded(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		forwarded := forwardedTo(c.Ctx, protocol.ForLeader)
		if endsDisputed(c.Ctx, c, 1) || endsDisputed(forwarded, c, 2) {
			c.Error("a backup of equal data is marked")
		}
		putWithOtherResult(c, 2)
		if !endsDisputed(c.Ctx, c, 1) || !endsDisputed(forwarded, c, 2) {
			c.Error("a backup of data that differs is not marked")
		}
		c.Kill(2) // running servers must end with equal data
	})
}

func TestAServerThatHasStoppedDisputesItsDataOnlyIfThatWasTheCause(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		right, wrong := clusterServerOf(c, 2), clusterServerOf(c, 3)
		putWithOtherResult(c, 3)
		stopServer(c, 2)
		if right.isDisputed(c.Ctx) || !wrong.isDisputed(c.Ctx) {
			c.Errorf("disputed: the right one %v, the wrong one %v", right.isDisputed(c.Ctx), wrong.isDisputed(c.Ctx))
		}
	})
}
