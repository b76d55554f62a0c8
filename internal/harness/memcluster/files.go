package memcluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// Directory is the data directory of each server, on its own disk in memory.
const Directory = "/memfs/data"

// Path returns the path of a file in [Directory].
func Path(name string) string { return filepath.Join(Directory, name) }

// Files returns the file system of a server's machine.
func (c *Cluster[S]) Files(id raft.ID) environment.FileSystem { return c.Disk(id).Mount() }

// ServerConfig returns a configuration with only a server's machine and directory, which is enough for a recovery.
func (c *Cluster[S]) ServerConfig(id raft.ID) *server.Config {
	config := &server.Config{Directory: Directory}
	environment.Set(config, c.Environment(id))
	return config
}

// ReadFile reads a file on a server's machine.
func (c *Cluster[S]) ReadFile(id raft.ID, path string) ([]byte, error) {
	return environment.ReadFile(c.Files(id), path)
}

// WriteFile replaces a file on a server's machine at once, and creates its directory if need be.
func (c *Cluster[S]) WriteFile(id raft.ID, path string, content []byte) {
	c.Helper()
	files, written := c.Files(id), path+".written"
	if err := files.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		c.Fatal(err)
	}
	file, err := files.OpenFile(written, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		c.Fatal(err)
	}
	_, err = file.Write(content)
	if err := errors.Join(err, file.Close(), files.Rename(written, path)); err != nil {
		c.Fatal(err)
	}
}

// CopyIn copies the files of a real directory to a server's data directory, without their times.
func (c *Cluster[S]) CopyIn(id raft.ID, directory string) {
	c.Helper()
	from := os.DirFS(directory)
	err := fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(from, name)
		if err == nil {
			c.WriteFile(id, Path(name), content)
		}
		return err
	})
	if err != nil {
		c.Fatal(err)
	}
}
