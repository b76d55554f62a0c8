package simtest

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// A fileCounter counts commands in a file, with or without a fault.
type fileCounter struct {
	directory, fault string
	count            int
}

func (c *fileCounter) read(name string) (count int, record string) {
	text, _ := os.ReadFile(filepath.Join(c.directory, name))
	fmt.Sscanf(string(text), "%d %q", &count, &record)
	return count, record
}

func (c *fileCounter) write(name, record string) error {
	return os.WriteFile(filepath.Join(c.directory, name), fmt.Appendf(nil, "%d %q", c.count, record), 0o600)
}

func (c *fileCounter) recordFile() string {
	if c.fault == "apart" {
		return "index"
	}
	return "data"
}

func (c *fileCounter) Apply(index raft.Index, _ []byte) []byte {
	if c.fault == "rolls back" && index%3 == 0 {
		c.count, _ = c.read("data")
	}
	if c.count++; c.fault == "early" {
		_, record := c.read("data")
		c.write("data", record)
	}
	return nil
}

func (c *fileCounter) Commit(_ string, record []byte) error {
	return errors.Join(c.write("data", string(record)), c.write(c.recordFile(), string(record)))
}

func (c *fileCounter) Record(string) ([]byte, error) {
	_, record := c.read(c.recordFile())
	return []byte(record), nil
}

func (c *fileCounter) Snapshot() (func(io.Writer) error, func(), error) {
	count := c.count
	return func(to io.Writer) error { _, err := fmt.Fprint(to, count); return err }, nil, nil
}

func (c *fileCounter) Restore(from io.Reader) error { _, err := fmt.Fscan(from, &c.count); return err }
func (*fileCounter) Query([]byte) []byte            { return nil }
func (*fileCounter) Close() error                   { return nil }

func TestAPowerCutFindsAnIndexThatIsStoredApartFromItsData(t *testing.T) {
	for fault, want := range map[string]error{"": nil, "apart": errRecordMismatch, "early": errRecordMismatch, "rolls back": errDependsOnTransaction} {
		run := databaseRun[*fileCounter]{root: t.TempDir(), states: map[string]string{}, Database: Database[*fileCounter]{
			Open: func(directory string) (*fileCounter, error) {
				c := &fileCounter{directory: directory, fault: fault}
				c.count, _ = c.read("data")
				return c, nil
			},
			Command: func(*rand.Rand) []byte { return nil },
			Read:    func(c *fileCounter) string { return fmt.Sprint(c.count) },
		}}
		if got := run.play(); !errors.Is(got, want) {
			t.Errorf("%q: got %v, want %v", fault, got, want)
		}
	}
}
