package backups

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/statemachine"
)

// cleanupTimeout limits the removal of a backup that has failed.
const cleanupTimeout = 3 * time.Second

// errSuperseded: a later leader has stored the backup of this interval.
var errSuperseded = errors.New("another server has taken this backup")

// errUnreadable: the destination does not deliver a file, which may be intact.
var errUnreadable = errors.New("the backup can't be read back")

// An attempt is one backup on its way to the destination.
type attempt struct {
	*Config
	file
	seen   progress
	bytes  int64
	sha256 []byte // sha256 is the checksum of what the source has sent.
}

// run stores and verifies the backup, and only then gives it its final name. After an error it removes the file. The
// exception is a final copy in a bucket that merely can't be read back, because another leader may have made the same
// copy and then deleted older backups.
func (a *attempt) run(ctx context.Context) (err error) {
	defer func() {
		if mayBeShared := a.verified() && a.To.renamesByCopy() && errors.Is(err, errUnreadable); err != nil && !mayBeShared {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
			defer cancel()
			_ = a.To.remove(ctx, a.name()) // the next attempt tries again
		}
	}()
	if err := a.store(ctx); err != nil {
		return fmt.Errorf("the backup can't be stored: %w", err)
	}
	if err := a.readBack(ctx, a.verify); err != nil {
		return err
	}
	switch now, _, err := a.files(ctx, a.cluster, a.seen); {
	case err != nil:
		return err
	case a.hasBackupFor(now, a.taken):
		return errSuperseded
	}
	status, err := a.Source.Status(ctx, &api.StatusRequest{})
	if err != nil { // The server may have stopped because its data is wrong.
		return fmt.Errorf("the server does not confirm its data: %w", err)
	}
	final := a.file
	final.suffix = goodSuffix
	if apistatus.Disputed(status) {
		final.suffix = disputedSuffix
	}
	if err := a.To.rename(ctx, a.name(), final.name()); err != nil {
		return fmt.Errorf("the backup can't be renamed: %w", err)
	}
	a.file = final
	// Read the backup back once more, because in S3 a rename makes a copy.
	return a.readBack(ctx, func(stored io.Reader) error { _, err := io.Copy(io.Discard, stored); return err })
}

// store streams the source's state to the destination.
func (a *attempt) store(ctx context.Context) error {
	reader, writer := io.Pipe()
	sum := sha256.New()
	var written chan error // nil before the first piece, which has the revision for the name
	err := a.exportStore(ctx, func(piece *api.BackupResponse) error {
		if written == nil {
			a.revision, written = piece.GetRevision(), make(chan error, 1)
			go func() {
				err := a.To.write(ctx, a.name(), reader)
				reader.CloseWithError(err)
				written <- err
			}()
		}
		n, err := io.MultiWriter(sum, writer, a.activity).Write(piece.GetPiece())
		a.bytes += int64(n)
		return err
	})
	writer.CloseWithError(err)
	if written != nil {
		err = cmp.Or(<-written, err)
	}
	a.sha256 = sum.Sum(nil)
	return err
}

// readBack passes the stored backup to a function, and returns an error unless it has the bytes that the source has sent.
func (a *attempt) readBack(ctx context.Context, use func(io.Reader) error) error {
	stored, err := a.To.read(ctx, a.name())
	if err != nil {
		return fmt.Errorf("%w: %w", errUnreadable, err)
	}
	defer stored.Close() //nolint:errcheck // it was only read
	sum, from := sha256.New(), &failureReader{Reader: stored}
	err = use(io.TeeReader(from, io.MultiWriter(sum, a.activity)))
	switch {
	case from.failure != nil:
		return fmt.Errorf("%w: %w", errUnreadable, from.failure)
	case err == nil && !bytes.Equal(sum.Sum(nil), a.sha256):
		return errors.New("what was read back differs from what was stored")
	}
	return err
}

// verify decodes a backup as a restore would.
func (c *Config) verify(stored io.Reader) error {
	buffered := bufio.NewReader(stored)
	if start, _ := buffered.Peek(backupfile.NameBytes); c.Verify == nil || !backupfile.IsOfProgram(start) {
		if _, err := backupfile.Check(buffered, nil); err != nil {
			return fmt.Errorf("the backup is damaged: it %w", err)
		}
		return nil
	}
	var refusal error
	damage := backupfile.Read(buffered, func(_ backupfile.Header, state io.Reader) statemachine.Damage {
		refusal = c.Verify(state)
		_, _ = io.Copy(io.Discard, state) // Drain the state, or backupfile.Read would report the unread rest.
		return statemachine.Intact
	})
	if damage != statemachine.Intact {
		return fmt.Errorf("the backup is damaged: %v", damage)
	}
	return refusal
}

// A failureReader keeps the error of a read, which a parser would report as a truncated backup.
type failureReader struct {
	io.Reader
	failure error
}

// Read implements [io.Reader].
func (r *failureReader) Read(into []byte) (int, error) {
	n, err := r.Reader.Read(into)
	if err != nil && err != io.EOF {
		r.failure = err
	}
	return n, err
}
