package service_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Journal stands for an embedded database, such as SQLite or bbolt. Each command adds a line. It is
// [statemachine.Streaming] and [statemachine.Durable].
type Journal struct {
	path    string
	Lines   []string
	Records map[string][]byte // the server's, which say how far the lines have come
}

func OpenJournal(directory string) (*Journal, error) {
	j := &Journal{path: filepath.Join(directory, "journal.json"), Records: map[string][]byte{}}
	text, err := os.ReadFile(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil
	}
	return j, errors.Join(err, json.Unmarshal(text, j))
}

// Apply changes only the open transaction, which here is the memory.
func (j *Journal) Apply(_ raft.Index, line []byte) []byte {
	j.Lines = append(j.Lines, fmt.Sprintf("%q", line))
	return fmt.Append(nil, "line ", len(j.Lines))
}

func (j *Journal) Query([]byte) []byte { return []byte(strings.Join(j.Lines, "\n")) }

// Commit stores the changes and the record together, or neither.
func (j *Journal) Commit(key string, record []byte) error {
	j.Records[key] = append([]byte(nil), record...)
	file, err := os.Create(j.path + ".new")
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(file).Encode(j), file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), j.path) // If a power cut undoes it, the server applies the commands again.
}

func (j *Journal) Record(key string) ([]byte, error) {
	return append([]byte(nil), j.Records[key]...), nil
}

// Snapshot captures the lines as they are now. Later commands only append to them.
func (j *Journal) Snapshot() (write func(io.Writer) error, release func(), err error) {
	lines := j.Lines
	return func(to io.Writer) error { return json.NewEncoder(to).Encode(lines) }, nil, nil
}

// Restore replaces all lines. The next Commit stores them.
func (j *Journal) Restore(from io.Reader) error {
	j.Lines = nil
	return json.NewDecoder(from).Decode(&j.Lines)
}

// A machine can keep its state in a database. A restarted server then continues where the database has ended.
func Example_database() {
	ctx := context.Background()
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}

	journal, err := OpenJournal(directory) // It lies in the server's directory, so both are emptied together.
	if err != nil {
		panic(err)
	}
	s, err := service.New(&service.Config{
		Machine: statemachine.Declared{Machine: statemachine.Adapt(journal), Database: journal},
		Members: []string{listener.Addr().String()}, Listener: listener,
		Server: server.Config{Directory: directory, Address: "127.0.0.1:0"},
	})
	if err != nil {
		panic(err)
	}
	defer s.Close(ctx)
	if err := s.Ready(ctx); err != nil {
		panic(err)
	}

	response, err := s.Apply(ctx, []byte("wash"))
	fmt.Println(string(response), err)

	// The response comes before the commit. After a barrier, another reader of the database sees the command.
	if err := s.Barrier(ctx); err != nil {
		panic(err)
	}
	reader, err := OpenJournal(directory)
	fmt.Println(reader.Lines, err)
	// Output:
	// line 1 <nil>
	// ["wash"] <nil>
}
