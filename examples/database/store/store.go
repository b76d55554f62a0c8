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

var (
	dataBucket   = []byte("data")    // holds the application's keys and values
	recordBucket = []byte("records") // holds the server's records, such as the index of the last applied entry
)

// A Store is a state machine in a bbolt file. It implements [statemachine.Streaming] and [statemachine.Durable].
type Store struct {
	path    string
	db      *bbolt.DB
	changes *bbolt.Tx // the open write transaction, or nil if nothing has changed since the last commit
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
	// The memory mapping is large from the start, because bbolt can enlarge it only when no snapshot is being read,
	// and blocks writes until then.
	options := &bbolt.Options{Timeout: time.Second, InitialMmapSize: min(64<<30, math.MaxInt/4)}
	if runtime.GOOS == "windows" {
		options.InitialMmapSize = 256 << 20 // Map less on Windows, where bbolt grows the file to the size of the mapping.
	}
	s.db, err = bbolt.Open(s.path, 0o600, options)
	if err != nil {
		return err
	}
	s.db.AllocSize = 1 << 20
	return s.db.Update(func(tx *bbolt.Tx) error {
		_, dataErr := tx.CreateBucketIfNotExists(dataBucket)
		_, recordErr := tx.CreateBucketIfNotExists(recordBucket)
		return errors.Join(dataErr, recordErr)
	})
}

// Close closes the file, and discards uncommitted changes. The server replays their commands from its log after a
// restart.
func (s *Store) Close() error {
	if s.changes != nil {
		_ = s.changes.Rollback() // Rollback fails only if the transaction has ended already.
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

// Apply executes a command of the form KEY=VALUE in the open transaction.
func (s *Store) Apply(_ raft.Index, command []byte) []byte {
	key, value, valid := bytes.Cut(command, []byte("="))
	if !valid || len(key) == 0 || len(key) > bbolt.MaxKeySize {
		return []byte("a command is KEY=VALUE")
	}
	if err := s.put(dataBucket, key, bytes.Clone(value)); err != nil {
		panic(err) // Skipping a command that the other servers apply would make this replica diverge.
	}
	return []byte("stored")
}

// Query returns the value of a key, or nil if the key does not exist.
func (s *Store) Query(key []byte) []byte {
	value, err := s.get(dataBucket, key)
	if err != nil {
		panic(err) // A read fails only if the database has been closed.
	}
	return value
}

// Commit stores the server's record, and commits it atomically with all changes since the previous commit.
func (s *Store) Commit(key string, record []byte) error {
	if err := s.put(recordBucket, []byte(key), record); err != nil {
		return err
	}
	defer func() { s.changes = nil }()
	return s.changes.Commit()
}

// Record returns the record that Commit last stored under key, or nil.
func (s *Store) Record(key string) ([]byte, error) { return s.get(recordBucket, []byte(key)) }

// Snapshot opens a read transaction, so that write can copy a consistent file while further commands are applied.
func (s *Store) Snapshot() (write func(io.Writer) error, release func(), err error) {
	tx, err := s.db.Begin(false)
	if err != nil {
		return nil, nil, err
	}
	write = func(to io.Writer) error {
		_, err := tx.WriteTo(to)
		return err
	}
	release = func() { _ = tx.Rollback() }
	return write, release, nil
}

// Restore writes a snapshot to a new file, and then renames that file, so that the database is replaced atomically.
func (s *Store) Restore(from io.Reader) error {
	file, err := os.OpenFile(s.path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, from)
	if err := errors.Join(err, file.Sync(), file.Close(), s.db.Close()); err != nil {
		return err
	}
	// The directory needs no fsync: if a power failure undoes the rename, the server restores the snapshot again.
	if err := os.Rename(file.Name(), s.path); err != nil {
		return err
	}
	return s.open()
}
