package hashicorp

import (
	"bytes"
	"io"
	"os"
	"slices"
)

// spoolMemoryBytes is small, because a server takes several snapshots in a row when it starts with existing data.
const spoolMemoryBytes = 4 << 20

// A spool holds the bytes that Persist wrote until the server takes them. The state may not fit into memory twice, so a
// large snapshot goes into a temporary file. A container may have no space for such a file, so whatever can't be
// written to the file stays in memory.
type spool struct {
	// memoryBytes is how many bytes are collected in memory before they are moved to the file.
	memoryBytes int

	file      *os.File
	fileBytes int64
	fileError error
	// named is true if the file could not be unlinked while open, so that discard has to remove it.
	named bool
	// rest holds the bytes that follow those in the file.
	rest bytes.Buffer
}

// Write implements [io.Writer]. It never fails.
func (s *spool) Write(b []byte) (int, error) {
	for part := range slices.Chunk(b, s.memoryBytes) {
		if s.rest.Len()+len(part) > s.memoryBytes && s.fileError == nil {
			s.fileError = s.moveToFile()
		}
		s.rest.Write(part)
	}
	return len(b), nil
}

func (s *spool) moveToFile() (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "driftless-snapshot-")
		if err != nil {
			return err
		}
		// Unlinking the open file ensures that a crash does not leave it behind. Windows can remove only closed files.
		s.named = os.Remove(s.file.Name()) != nil
	}
	moved, err := s.rest.WriteTo(s.file)
	s.fileBytes += moved
	return err
}

func (s *spool) copyTo(to io.Writer) error {
	if s.file != nil {
		if _, err := io.CopyN(to, io.NewSectionReader(s.file, 0, s.fileBytes), s.fileBytes); err != nil {
			return err
		}
	}
	_, err := to.Write(s.rest.Bytes())
	return err
}

// discard closes and removes the file. It ignores errors, because the file is no longer needed.
func (s *spool) discard() {
	if s.file != nil {
		_ = s.file.Close()
	}
	if s.named {
		_ = os.Remove(s.file.Name())
	}
}
