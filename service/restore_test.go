package service_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// downloadBackup returns a whole backup.
func downloadBackup(c *fixtures.Cluster, from api.ClusterClient) []byte {
	c.Helper()
	stream, err := from.Backup(c.Context(), &api.BackupRequest{})
	if err != nil {
		c.Fatal(err)
	}
	var backup []byte
	for {
		piece, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return backup
		}
		if err != nil {
			c.Fatal(err)
		}
		backup = append(backup, piece.GetPiece()...)
	}
}

// backupOf returns a backup of keys with empty values.
func backupOf(t *testing.T, keys ...string) []byte {
	t.Helper()
	store := kv.New(1)
	for _, key := range keys {
		put, err := kv.Put(key, nil)
		if err != nil {
			t.Fatal(err)
		}
		store.Apply(1, put)
	}
	backup := make([]byte, store.SnapshotBytes())
	store.Save(backup)
	return backup
}

// restore sends a backup in pieces.
func restore(stream grpc.ClientStreamingClient[api.RestoreRequest, api.RestoreResponse], backup []byte) (*api.RestoreResponse, error) {
	for len(backup) > 0 {
		piece := backup[:min(len(backup), 1000)]
		backup = backup[len(piece):]
		if err := stream.Send(&api.RestoreRequest{Piece: piece}); err != nil {
			break // the answer says why
		}
	}
	return stream.CloseAndRecv()
}

func TestABackupIsRestoredToAnotherCluster(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		values := api.NewKeyValueClient(c.Dial(c.Leader()))
		for i := range 300 {
			if _, err := values.Put(c.Ctx, &api.PutRequest{Key: fmt.Sprintf("key %03d", i), Value: bytes.Repeat([]byte{byte(i)}, i)}); err != nil {
				c.Fatal(err)
			}
		}
		backup := downloadBackup(c, api.NewClusterClient(c.Dial(c.Follower())))

		c.Replace(8)
		leader := c.Dial(c.Leader())
		if _, err := api.NewKeyValueClient(leader).Put(c.Ctx, &api.PutRequest{Key: "key 007", Value: []byte("newer")}); err != nil {
			c.Fatal(err)
		}
		damaged := bytes.Clone(backup)
		damaged[len(damaged)/2]++
		for _, attempt := range []struct {
			backup            []byte
			reason            string
			restored, present uint64
		}{{damaged, "BAD_BACKUP", 0, 0}, {backup, "", 299, 1}, {backup, "", 0, 300}} {
			stream, err := api.NewClusterClient(leader).Restore(c.Ctx)
			if err != nil {
				c.Fatal(err)
			}
			r, err := restore(stream, attempt.backup)
			if reasonIn(err) != attempt.reason || r.GetRestored() != attempt.restored || r.GetPresent() != attempt.present {
				c.Errorf("%d restored, %d present, %v; want %+v", r.GetRestored(), r.GetPresent(), err, attempt.reason)
			}
		}
		read, err := api.NewKeyValueClient(leader).Range(c.Ctx, &api.RangeRequest{})
		if err != nil || len(read.GetItems()) != 300 {
			c.Fatalf("%d items, %v", len(read.GetItems()), err)
		}
		for i, item := range read.GetItems() {
			want := bytes.Repeat([]byte{byte(i)}, i)
			if i == 7 {
				want = []byte("newer")
			}
			if item.GetKey() != fmt.Sprintf("key %03d", i) || !bytes.Equal(item.GetValue(), want) {
				c.Errorf("item %d is %q: %q", i, item.GetKey(), item.GetValue())
			}
		}
	})
}

func TestARestoreHasAnUnknownOutcomeIfAnyPutHas(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		backup := backupOf(c.T, "key", "no UTF-8: \xff") // the second is refused while the first waits for a majority
		leader := c.Leader()
		stream, err := api.NewClusterClient(c.Dial(leader)).Restore(c.Ctx)
		if err != nil {
			c.Fatal(err)
		}
		c.Kill(leader%3 + 1)
		c.Kill((leader+1)%3 + 1)
		_, err = restore(stream, backup)
		if reasonIn(err) != "OUTCOME_UNKNOWN" {
			c.Error(err)
		}
	})
}

func TestARestoreThatFailsHalfwayHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		backup := backupOf(c.T, "key", "no UTF-8: \xff") // which the service refuses
		stream, err := api.NewClusterClient(c.Dial(c.Leader())).Restore(c.Ctx)
		if err != nil {
			c.Fatal(err)
		}
		if _, err := restore(stream, backup); reasonIn(err) != "OUTCOME_UNKNOWN" || !strings.Contains(err.Error(), "1 of 2 keys were put") {
			c.Error(err)
		}
	})
}

func TestAnUploadIsRefusedOnceItExceedsTheQuota(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	adapt := func(_ raft.ID, config *service.Config) { config.QuotaBytes = 1 << 20 }
	fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
		stream, err := api.NewClusterClient(c.Dial(c.Leader())).Restore(c.Ctx)
		if err != nil {
			c.Fatal(err)
		}
		for range 64 {
			if stream.Send(&api.RestoreRequest{Piece: make([]byte, 1<<20)}) != nil {
				break // the answer says why
			}
		}
		if _, err := stream.CloseAndRecv(); !strings.Contains(fmt.Sprint(err), "larger than the quota") {
			c.Error(err)
		}
	})
}
