package userfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/environment"
)

// This file writes the files that operators keep, such as backups, certificates and contexts.
//
// A file gets its name only once all of it is durable, so neither an interruption nor a power cut leaves a part under
// that name. Only its owner can read it.

// A Draft is a file that does not have its name yet. One of Publish, Replace and Discard must end it.
type Draft struct {
	environment.File
	files environment.FileSystem
}

// NewDraft creates a draft in the directory of the file name. Its errors mention that directory, which the user has
// chosen, rather than the draft's temporary name.
func NewDraft(files environment.FileSystem, name string) (*Draft, error) {
	directory := filepath.Dir(name)
	file, err := environment.CreateTemp(files, directory, filepath.Base(name)+".part-")
	switch failed, is := errors.AsType[*fs.PathError](err); {
	// The directory is not created, because its absence may mean that a volume is not mounted.
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("the directory %s does not exist: create it first", directory)
	case is:
		return nil, fmt.Errorf("no file can be created in %s: %w", directory, failed.Err)
	case err != nil:
		return nil, err
	}
	return &Draft{file, files}, nil
}

// Publish gives the draft a name. It fails if a file has that name, even if another process has just written it.
func (d *Draft) Publish(name string) error { return d.finish(name, d.renameToNew) }

// Replace gives the draft a name, in place of any file that has it.
func (d *Draft) Replace(name string) error { return d.finish(name, d.files.Rename) }

// Discard removes the draft.
func (d *Draft) Discard() error { return errors.Join(d.Close(), d.files.Remove(d.Name())) }

func (d *Draft) finish(name string, rename func(from, to string) error) error {
	err := errors.Join(d.Sync(), d.Close())
	if err == nil {
		err = rename(d.Name(), name)
	}
	if err != nil {
		return errors.Join(err, d.files.Remove(d.Name()))
	}
	if err := SyncFolder(d.files, filepath.Dir(name)); err != nil {
		return fmt.Errorf("%s was written, but a power failure may undo that: %w", name, err)
	}
	return nil
}

func (d *Draft) renameToNew(from, to string) error {
	if d.files.Link(from, to) == nil {
		return d.files.Remove(from)
	}
	if Exists(d.files, to) {
		return fmt.Errorf("%s exists already: name a new file", to)
	}
	return d.files.Rename(from, to) // The file system has no links.
}

// Exists reports whether a name is in use, or may be: an error other than its absence counts as yes.
func Exists(files environment.FileSystem, name string) bool {
	_, err := files.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// Create atomically writes a small file to the operating system's file system, and creates its directory if necessary.
// It fails if the file exists.
func Create(name string, text []byte) error { return write(name, text, (*Draft).Publish) }

// Replace is Create, but replaces a file that has the name.
func Replace(name string, text []byte) error { return write(name, text, (*Draft).Replace) }

func write(name string, text []byte, finish func(*Draft, string) error) error {
	files := environment.SystemFiles{}
	if err := files.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := environment.CreateTemp(files, filepath.Dir(name), ".new-")
	if err != nil {
		return err
	}
	draft := &Draft{file, files}
	if _, err := draft.Write(text); err != nil {
		return errors.Join(err, draft.Discard())
	}
	return finish(draft, name)
}
