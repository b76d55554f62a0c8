package simtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// A rowFile stores each command as a row, and keeps the last row's number in memory.
type rowFile struct {
	path, trait string
	last        int
	commits     int
	stored      struct {
		Rows   map[int]string
		Record string
		Last   int // the last row's number when the file was last closed
	}
}

func openRowFile(directory, trait string) (*rowFile, error) {
	f := &rowFile{path: filepath.Join(directory, "rows"), trait: trait}
	f.stored.Rows = map[int]string{}
	text, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	err = errors.Join(err, json.Unmarshal(text, &f.stored))
	switch trait {
	case "Open forgets the number":
	case "only Close stores the number":
		f.last = f.stored.Last
	default:
		f.last = len(f.stored.Rows)
	}
	return f, err
}

func (f *rowFile) write() error {
	text, err := json.Marshal(f.stored)
	return errors.Join(err, os.WriteFile(f.path, text, 0o600))
}

func (f *rowFile) Apply(index raft.Index, command []byte) []byte {
	f.last++
	f.stored.Rows[f.last] = fmt.Sprintf("%s at %d", command, index)
	return nil
}

func (f *rowFile) Commit(_ string, record []byte) error {
	f.stored.Record = string(record)
	if f.commits++; f.trait == "writes only every third commit" && f.commits%3 != 0 {
		return nil
	}
	return f.write()
}

func (f *rowFile) Close() error {
	switch f.trait {
	case "only Close stores the number":
		f.stored.Last = f.last
		return f.write()
	case "Close loses a row":
		delete(f.stored.Rows, f.last)
		return f.write()
	}
	return nil
}

func (f *rowFile) Record(string) ([]byte, error) { return []byte(f.stored.Record), nil }
func (f *rowFile) Query([]byte) []byte           { return fmt.Append(nil, f.stored.Rows) }

func (f *rowFile) Snapshot() (func(io.Writer) error, func(), error) {
	text, err := json.Marshal(f.stored.Rows)
	return func(to io.Writer) error { _, err := to.Write(text); return err }, nil, err
}

func (f *rowFile) Restore(from io.Reader) error {
	f.stored.Rows = nil
	err := json.NewDecoder(from).Decode(&f.stored.Rows)
	if f.trait != "Restore forgets the number" {
		f.last = len(f.stored.Rows)
	}
	return err
}

func cutPowerOfRowFile(t *testing.T, trait string) error {
	t.Helper()
	run := databaseRun[*rowFile]{root: t.TempDir(), states: map[string]string{}, Database: Database[*rowFile]{
		Open:    func(directory string) (*rowFile, error) { return openRowFile(directory, trait) },
		Command: func(r *rand.Rand) []byte { return fmt.Append(nil, r.IntN(100)) },
		Read:    func(f *rowFile) string { return string(f.Query(nil)) },
	}}
	return run.play()
}

func TestADatabaseThatContinuesWronglyIsFound(t *testing.T) {
	for trait, want := range map[string]string{
		"Open forgets the number":      "^after a restart .* other data",
		"only Close stores the number": "^after a restart .power cut .* other data",
		"Close loses a row":            "^after a restart .Close .* other data",
		"Restore forgets the number":   "^after Restore, .* other data",
	} {
		if got := fmt.Sprint(cutPowerOfRowFile(t, trait)); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %s, want %s", trait, got, want)
		}
	}
}

func TestADatabaseMayLoseItsLatestCommitsWithTheirRecord(t *testing.T) {
	for _, trait := range []string{"writes every commit", "writes only every third commit"} {
		if err := cutPowerOfRowFile(t, trait); err != nil {
			t.Errorf("%s: got %v, want no error", trait, err)
		}
	}
}
