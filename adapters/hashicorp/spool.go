package hashicorp

import (
	"bytes"
	"io"
	"os"
	"slices"
)

const spoolMemoryBytes = 32 << 20

// A spool keeps what Persist wrote until the server takes it. A state may not fit into memory twice, so a large one
// goes into a temporary file. A container may have no room for such files, so what the file refuses stays in memory.
type spool struct {
	memoryBytes int // how much is collected before it goes into the file

	file      *os.File
	fileBytes int64
	fileError error
	named     bool         // the file is still in its folder
	rest      bytes.Buffer // what follows the bytes of the file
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
		// A file without a name does not outlast a crash. Windows removes only closed files.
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

// discard ignores errors, since nobody needs the file any more.
func (s *spool) discard() {
	if s.file != nil {
		_ = s.file.Close()
	}
	if s.named {
		_ = os.Remove(s.file.Name())
	}
}
