// Package store is a state machine that keeps its state in a bbolt file. A command has the form KEY=VALUE, and a
// query is the key to look up.
package store

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"go.etcd.io/bbolt"

	"github.com/driftless-raft/driftless/raft"
)

var dataBucket, recordBucket = []byte("data"), []byte("records")

// A Store is a [statemachine.Streaming] machine that is [statemachine.Durable].
type Store struct {
	path    string
	db      *bbolt.DB
	changes *bbolt.Tx // since the last commit, or nil
}

// Open opens or creates the store in a directory.
func Open(directory string) (*Store, error) {
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return nil, err
	}
	s := &Store{path: filepath.Join(directory, "store.db")}
	return s, s.open()
}

func (s *Store) open() (err error) {
	// A file that outgrows its mapping must wait for all snapshots to end.
	options := &bbolt.Options{Timeout: time.Second, InitialMmapSize: min(64<<30, math.MaxInt/4)}
	if runtime.GOOS == "windows" {
		options.InitialMmapSize = 256 << 20 // There, the file grows to the size of its mapping at once.
	}
	s.db, err = bbolt.Open(s.path, 0o600, options)
	if err != nil {
		return err
	}
	s.db.AllocSize = 1 << 20
	return s.db.Update(func(tx *bbolt.Tx) error {
		_, first := tx.CreateBucketIfNotExists(dataBucket)
		_, second := tx.CreateBucketIfNotExists(recordBucket)
		return errors.Join(first, second)
	})
}

// Close drops what is not committed. The server has it in its log.
func (s *Store) Close() error {
	if s.changes != nil {
		_ = s.changes.Rollback() // It fails only if the transaction has ended.
	}
	return s.db.Close()
}

func (s *Store) put(bucket, key, value []byte) (err error) {
	if s.changes == nil {
		s.changes, err = s.db.Begin(true)
		if err != nil {
			return err
		}
	}
	return s.changes.Bucket(bucket).Put(key, value)
}

func (s *Store) get(bucket, key []byte) (value []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		value = bytes.Clone(tx.Bucket(bucket).Get(key))
		return nil
	})
	return value, err
}

// Apply stores a value.
func (s *Store) Apply(_ raft.Index, command []byte) []byte {
	key, value, valid := bytes.Cut(command, []byte("="))
	if !valid || len(key) == 0 || len(key) > bbolt.MaxKeySize {
		return []byte("a command is KEY=VALUE")
	}
	if err := s.put(dataBucket, key, bytes.Clone(value)); err != nil {
		panic(err) // The other servers have applied it, so this one must not go on.
	}
	return []byte("stored")
}

// Query returns a value.
func (s *Store) Query(key []byte) []byte {
	value, err := s.get(dataBucket, key)
	if err != nil {
		panic(err) // The file is closed.
	}
	return value
}

// Commit ends the transaction.
func (s *Store) Commit(key string, record []byte) error {
	if err := s.put(recordBucket, []byte(key), record); err != nil {
		return err
	}
	defer func() { s.changes = nil }()
	return s.changes.Commit()
}

// Record returns what Commit has stored.
func (s *Store) Record(key string) ([]byte, error) { return s.get(recordBucket, []byte(key)) }

// Snapshot captures the whole file.
func (s *Store) Snapshot() (write func(io.Writer) error, release func(), err error) {
	tx, err := s.db.Begin(false)
	write = func(to io.Writer) error { _, err := tx.WriteTo(to); return err }
	return write, func() { _ = tx.Rollback() }, err
}

// Restore writes a new file, which then takes the place of the old one.
func (s *Store) Restore(from io.Reader) error {
	file, err := os.OpenFile(s.path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, from)
	if err := errors.Join(err, file.Sync(), file.Close(), s.db.Close()); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), s.path); err != nil { // If a power cut undoes it, the server restores again.
		return err
	}
	return s.open()
}
