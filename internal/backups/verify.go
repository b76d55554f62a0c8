package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/test/bufconn"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
)

// scratchBytes is about how much of a backup one scratch server gets. It bounds the memory and disk space of a verification.
const scratchBytes = 8 << 20

// restoreInScratch restores items into a new cluster of one server, and returns an error unless that then has exactly these.
// Its directory is deleted afterwards.
func (c *Config) restoreInScratch(ctx context.Context, items kv.View) (err error) {
	// The listeners are in memory: a port would show the data to local users without a certificate.
	config := &service.Config{
		Listener: bufconn.Listen(1), Events: 1, QuotaBytes: -1,
		Server: server.Config{
			Directory: c.Scratch, Listener: bufconn.Listen(1), ElectionTimeout: c.ElectionTimeout,
			JournalBytes: -1, Storage: wal.Options{SegmentBytes: 4 << 20},
		},
	}
	environment.Set(&config.Server, c.Environment)
	files := c.Environment.Files()
	scratch, err := service.New(config)
	if err != nil {
		return errors.Join(err, files.RemoveAll(c.Scratch))
	}
	defer func() { err = errors.Join(err, scratch.Close(ctx), files.RemoveAll(c.Scratch)) }()
	if _, err := scratch.Cluster().Bootstrap(ctx, &api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}}); err != nil {
		return err
	}
	if err := scratch.Ready(ctx); err != nil {
		return err
	}
	saved := bytes.NewBuffer(make([]byte, 0, items.SnapshotBytes()))
	_, _ = items.WriteTo(saved) // a buffer does not fail
	if err := scratch.Cluster().Restore(&restoreStream{localStream{ctx: ctx}, saved.Bytes()}); err != nil {
		return err
	}
	saved.Reset()
	if err := export(ctx, scratch.Cluster(), func(r *api.BackupResponse) error { _, err := saved.Write(r.GetPiece()); return err }); err != nil {
		return err
	}
	restored := kv.New(1)
	if damage := restored.LoadStream(saved); damage != statemachine.Intact {
		return fmt.Errorf("its state can't be read: %v", damage)
	}
	return compare(items, restored.View())
}

// compare returns an error if keys or values differ. Revisions do, after every restore. The error is logged, so it names no key.
func compare(source, restored kv.View) error {
	if restored.Items() != source.Items() {
		return fmt.Errorf("it has %d keys instead of %d", restored.Items(), source.Items())
	}
	for item := range source.Range("", "") {
		if there, found := restored.Get(item.Key); !found || !bytes.Equal(there.Value, item.Value) {
			return errors.New("it lacks a key, or has another value")
		}
	}
	return nil
}
