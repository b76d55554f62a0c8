package access

import (
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// A File has rules that may change. One goroutine at a time may use it.
type File struct {
	files       environment.FileSystem
	path        string
	seen, taken reading
}

// A reading is a file's text, or why there is none.
type reading struct{ text, failure string }

// Open returns a file with its present rules.
func Open(files environment.FileSystem, path string) (*File, *Rules, error) {
	f := &File{files: files, path: path}
	f.look()
	rules, err := f.take()
	return f, rules, err
}

// Poll returns the rules or the error of a file that has changed, and otherwise neither. A change counts once two calls
// in a row have seen it. A file that is half written lacks rules, and may end in a prefix that grants too much.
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
