package access

import (
	"errors"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/userfile"
)

const (
	// PollInterval is how often a server reads its file. A change takes effect within two intervals, because the file
	// must have the same content in two consecutive reads.
	PollInterval = time.Second
	// Patience is how long two servers may report different access rules after both were given the same file.
	Patience = 3 * PollInterval
)

// A File is a file of access rules that is polled for changes. It is not safe for concurrent use.
type File struct {
	files       environment.FileSystem
	path        string
	seen, taken reading
}

// A reading is the result of reading the file once: its text, or the text of the error.
type reading struct{ text, failure string }

// Open reads the file of access rules at path, and returns it with the rules that it holds at present.
func Open(files environment.FileSystem, path string) (*File, *Rules, error) {
	f := &File{files: files, path: path}
	f.look()
	rules, err := f.take()
	return f, rules, err
}

// Poll reads the file again. If the file has changed, Poll returns the new rules, or the error of reading or parsing
// them. A change counts only once two calls in a row have seen it, because a half-written file lacks rules, and may end
// in a truncated prefix that grants too much.
func (f *File) Poll() (changed bool, _ *Rules, _ error) {
	before := f.seen
	f.look()
	if f.seen != before || f.seen == f.taken {
		return false, nil, nil
	}
	rules, err := f.take()
	return true, rules, err
}

func (f *File) look() {
	text, err := f.read()
	f.seen = (reading{text: string(text)})
	if err != nil {
		f.seen.failure = err.Error()
	}
}

func (f *File) read() ([]byte, error) {
	if info, err := f.files.Stat(f.path); err == nil && !info.Mode().IsRegular() { // A pipe would be empty next time.
		return nil, fmt.Errorf("%s is not a regular file", f.path)
	}
	file, err := environment.Open(f.files, f.path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return userfile.ReadTextFrom(file, f.path)
}

func (f *File) take() (*Rules, error) {
	f.taken = f.seen
	if f.seen.failure != "" {
		return nil, errors.New(f.seen.failure)
	}
	rules, err := Parse(f.seen.text)
	if err != nil {
		return nil, fmt.Errorf("%s, %w", f.path, err)
	}
	return rules, nil
}
