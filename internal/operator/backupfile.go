package operator

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/internal/atomicfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// ReadBackupFile is ReadBackup for a file.
func ReadBackupFile(files environment.FileSystem, name string) (kv.View, error) {
	if there, err := files.Stat(name); err == nil && there.IsDir() {
		return kv.View{}, fmt.Errorf("%s is a directory: name one of its .backup files", name)
	}
	file, err := environment.Open(files, name)
	if err != nil {
		return kv.View{}, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return ReadBackup(file, name)
}

// ReadBackup loads and checks a whole backup, so that nothing of a damaged one is restored. Errors have the name.
func ReadBackup(input io.Reader, name string) (kv.View, error) {
	from := &errorKeepingReader{Reader: input}
	buffered, all := bufio.NewReader(from), kv.New(1)
	head, _ := buffered.Peek(statemachine.FrameBytes) // Loading reports a shorter file.
	version := statemachine.VersionOf(head)
	damage := all.LoadStream(buffered)
	if from.err != nil {
		return kv.View{}, from.err
	}
	switch damage {
	case statemachine.Intact:
		return all.View(), nil
	case statemachine.UnknownVersion:
		return kv.View{}, fmt.Errorf("%s has backup format version %d, which this program does not support: restore it with the program that wrote it, or a newer one",
			name, version)
	default:
		return kv.View{}, fmt.Errorf("%s is not a backup: %v", name, damage)
	}
}

// An errorKeepingReader tells a file that can't be read from a damaged one, which loading a store does not.
type errorKeepingReader struct {
	io.Reader
	err error
}

// Read implements [io.Reader].
func (r *errorKeepingReader) Read(into []byte) (int, error) {
	n, err := r.Reader.Read(into)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}

// WriteBackupFile writes keys to a new file.
func WriteBackupFile(files environment.FileSystem, name string, view kv.View) error {
	file, err := atomicfile.NewDraft(files, name)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	_, err = view.WriteTo(out)
	if err = cmp.Or(err, out.Flush()); err != nil {
		return errors.Join(err, file.Discard())
	}
	return file.Publish(name)
}
