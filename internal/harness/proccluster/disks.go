package proccluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// MountDisk mounts a small disk, in memory, at a path, and gives the server a directory on it. The caller should have
// called [EnterNamespaces].
func (s *Server) MountDisk(path string, bytes int) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	if err := mount(path, bytes); err != nil {
		return err
	}
	s.smallDisk, s.Directory = path, filepath.Join(path, "data")
	return nil
}

// fillerPath returns the name of the file that fills the small disk.
func (s *Server) fillerPath() (string, error) {
	if s.smallDisk == "" {
		return "", fmt.Errorf("the disk of server %d is not a file system of this run, and is not filled", s.Number)
	}
	return filepath.Join(s.smallDisk, "filler"), nil
}

// FillDisk takes all free space of the small disk. Another call takes the space that the server has freed since.
func (s *Server) FillDisk() error {
	path, err := s.fillerPath()
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	for block := make([]byte, 64<<10); err == nil; {
		_, err = file.Write(block)
	}
	if errors.Is(err, syscall.ENOSPC) {
		err = nil
	}
	return errors.Join(err, file.Close())
}

// FreeDisk gives back the space that [Server.FillDisk] has taken.
func (s *Server) FreeDisk() error {
	path, err := s.fillerPath()
	if err != nil {
		return err
	}
	return os.RemoveAll(path)
}

func (s *Server) unmount() error {
	path := s.smallDisk
	if path == "" {
		return nil
	}
	s.smallDisk = ""
	return unmount(path)
}

func (s *Server) unmountKeepingData() error {
	if _, err := os.Stat(s.Directory); err != nil || s.smallDisk == "" {
		return s.unmount()
	}
	kept := s.smallDisk + ".kept"
	return errors.Join(os.CopyFS(kept, os.DirFS(s.Directory)), s.unmount(), os.Rename(kept, s.Directory))
}
