package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
)

// inMemory gives a configuration a new machine in memory, with an empty directory.
func inMemory(config *Config) *Config {
	setEnvironment(config, memhosts.New().Environment(1))
	config.Directory = newPath()
	_ = filesOf(config).MkdirAll(config.Directory, 0o700) // A new disk has no faults.
	return config
}

// onRealDisk is inMemory with a real directory, for tests of symbolic links, devices, and functions that take a path.
func onRealDisk(t *testing.T, config *Config) *Config {
	t.Helper()
	env := memhosts.New().Environment(1)
	env.FileSystem = nil
	setEnvironment(config, env)
	config.Directory = t.TempDir()
	return config
}

// setEnvironment presets the clock in the host, since that of an environment would override one that a test sets later.
func setEnvironment(config *Config, env environment.Environment) {
	config.host.clock, env.Clock = env.Clock, nil
	environment.Set(config, env)
}

var pathsUsed atomic.Uint64

// newPath returns a path that no other test uses, because the process remembers the last machine of each path.
func newPath() string { return filepath.FromSlash(fmt.Sprint("/data-", pathsUsed.Add(1))) }

// testFiles are the files of a machine, for a test that inspects or damages them.
type testFiles struct{ environment.FileSystem }

var realFiles = testFiles{environment.SystemFiles{}}

func filesOf(config *Config) testFiles { return testFiles{environment.Of(config).Files()} }

func (f testFiles) environment() environment.Environment {
	return environment.Environment{FileSystem: f.FileSystem}
}

func (f testFiles) directoryAt(path string) *datadir.Directory {
	return datadir.At(f.environment(), path)
}

func (f testFiles) openLog(directory string) (*osfile.Directory, error) {
	var opener osfile.Opener
	environment.Set(&opener, f.environment())
	return opener.Open(directory)
}

func (f testFiles) read(path string) ([]byte, error) { return environment.ReadFile(f.FileSystem, path) }

func (f testFiles) write(path string, content []byte) error {
	file, err := f.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Close())
}

func (f testFiles) truncate(path string, size int64) error {
	file, err := f.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Truncate(size), file.Close())
}

// glob returns the sorted paths of the files in a directory whose names match a pattern.
func (f testFiles) glob(directory, pattern string) (paths []string, err error) {
	entries, err := f.ReadDir(directory)
	for _, entry := range entries {
		matches, err := filepath.Match(pattern, entry.Name())
		if err != nil {
			return nil, err
		}
		if matches {
			paths = append(paths, filepath.Join(directory, entry.Name()))
		}
	}
	return paths, err
}

// copyMatching copies the files of a directory whose names match a pattern, to this machine or to another.
func (f testFiles) copyMatching(from, pattern string, target testFiles, to string) error {
	paths, err := f.glob(from, pattern)
	err = errors.Join(err, target.MkdirAll(to, 0o700))
	for _, path := range paths {
		content, unread := f.read(path)
		err = errors.Join(err, unread, target.write(filepath.Join(to, filepath.Base(path)), content))
	}
	return err
}

// copyDirectory copies a server's directory, and returns a function that replaces the directory by the copy.
func (f testFiles) copyDirectory(directory string) (putBack func() error, err error) {
	copied := directory + "-copied"
	putBack = func() error { return errors.Join(f.RemoveAll(directory), f.Rename(copied, directory)) }
	return putBack, f.copyMatching(directory, "*", f, copied)
}

// journals is [Journals] for any file system.
func (f testFiles) journals(directory string) (paths []string) {
	r := flightRecorder{directory: f.directoryAt(directory)}
	for _, number := range r.files() {
		if r.size(number) > 0 {
			paths = append(paths, r.directory.Path(r.name(number)))
		}
	}
	return paths
}
