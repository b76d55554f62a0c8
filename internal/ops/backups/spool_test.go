package backups

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
)

func TestOnlyAStoreNearItsQuotaOnADiskWithRoomIsSpooled(t *testing.T) {
	for _, row := range []struct {
		storedGiB, quotaGiB, freeGiB uint64
		want                         bool
	}{{6, 10, 13, true}, {5, 10, 13, false}, {6, 10, 12, false}, {6, 0, 13, false}} {
		if got := needsSpool(row.storedGiB<<30, row.quotaGiB<<30, row.freeGiB<<30); got != row.want {
			t.Errorf("%+v: got %v", row, got)
		}
	}
}

// A fullSource is at its quota, and knows whether a backup holds its store.
type fullSource struct {
	*source
	isHeld bool
}

func (f *fullSource) Status(ctx context.Context, r *api.StatusRequest) (*api.StatusResponse, error) {
	status, err := f.source.Status(ctx, r)
	status.StoredBytes, status.QuotaBytes = f.view.SnapshotBytes(), f.view.SnapshotBytes()
	return status, err
}

func (f *fullSource) Backup(r *api.BackupRequest, to grpc.ServerStreamingServer[api.BackupResponse]) error {
	f.isHeld = true
	defer func() { f.isHeld = false }()
	return f.source.Backup(r, to)
}

func fullConfig(t *testing.T) (*Config, *fullSource) {
	config, from := leaderConfig(t, folderAt(t.TempDir()), storeOf("key", strings.Repeat("value", 150_000)))
	full := &fullSource{source: from}
	config.Source, config.Spool = full, filepath.Join(t.TempDir(), "spool")
	if free, _ := config.Environment.Files().FreeBytes(filepath.Dir(config.Spool)); free < 2*spoolMarginBytes {
		t.Skip("the disk has no room for a spool, or does not tell")
	}
	return config, full
}

func TestAFullStoreIsReleasedBeforeTheDestinationGetsAByte(t *testing.T) {
	config, full := fullConfig(t)
	var got []byte
	err := config.exportStore(t.Context(), func(piece *api.BackupResponse) error {
		if full.isHeld {
			return errors.New("the store is still held")
		}
		got = append(got, piece.GetPiece()...)
		return nil
	})
	if want := bytesOf(full.view); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes and %v, want the store's %d", len(got), err, len(want))
	}
}

func TestASpooledBackupLeavesOnlyItsVerifiedFile(t *testing.T) {
	config, _ := fullConfig(t)
	if err := New(config).step(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := append(namesAt(t, config.To), namesAt(t, folderAt(filepath.Dir(config.Spool)))...)
	if len(got) != 1 || !strings.HasSuffix(got[0], "Z-1.backup") {
		t.Errorf("got %q, want the backup of revision 1", got)
	}
}

func TestABackupSucceedsWithoutItsSpool(t *testing.T) {
	config, _ := fullConfig(t)
	config.Spool = t.TempDir() // A folder can't be opened for writing.
	if err := New(config).step(t.Context()); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
