package recording

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
)

// A Series is the numbered files of one kind in a directory.
type Series struct {
	Directory *datadir.Directory
	Prefix    string
}

// FilesMax limits a series, because a server that restarts often leaves many small files.
const FilesMax = 1000

// Name returns the name of the file with the given number.
func (s Series) Name(number uint64) string { return fmt.Sprintf("%s%016x", s.Prefix, number) }

// Number is the inverse of Name, and reports whether the name is one of the series.
func (s Series) Number(name string) (uint64, bool) {
	digits, is := strings.CutPrefix(name, s.Prefix)
	number, err := strconv.ParseUint(digits, 16, 64)
	return number, is && err == nil
}

// Numbers returns the numbers of the existing files, the oldest first.
func (s Series) Numbers() (numbers []uint64) {
	entries, _ := s.Directory.List() // If the directory can't be listed, no file can be created there either.
	for _, e := range entries {
		if number, is := s.Number(e.Name()); is {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// Size returns a file's size, or 0 if there is none.
func (s Series) Size(number uint64) int64 {
	info, err := s.Directory.Stat(s.Name(number))
	if err != nil {
		return 0
	}
	return info.Size()
}

// Fit decides which of the files numbered below before fit into room bytes, preferring the newest. It returns the
// numbers of the older files that do not fit, and the total size of the files that do.
func (s Series) Fit(before uint64, room int64) (excess []uint64, used int64) {
	excess = slices.DeleteFunc(s.Numbers(), func(number uint64) bool { return number >= before })
	for kept := 1; len(excess) > 0 && kept < FilesMax; kept++ {
		size := s.Size(excess[len(excess)-1])
		if used+size > room {
			break
		}
		excess, used = excess[:len(excess)-1], used+size
	}
	return excess, used
}

// Trim removes the files that [Series.Fit] reports as excess, and returns the size of the rest. If a removal fails, the
// next call tries again.
func (s Series) Trim(before uint64, room int64) (used int64) {
	excess, used := s.Fit(before, room)
	for _, number := range excess {
		_ = s.Directory.Remove(s.Name(number))
	}
	return used
}

// A File is a file of the flight recorder, read into memory.
type File struct {
	Name    string
	Content []byte
}

// Summaries returns the files of a directory that reach back to a time, the oldest first.
func Summaries(d *datadir.Directory, since time.Time) (files []File) {
	all := Series{d, datadir.SummaryPrefix}
	for _, number := range slices.Backward(all.Numbers()) {
		content, _ := d.Read(all.Name(number)) // It may just have been trimmed.
		files = append(files, File{all.Name(number), content})
		if beginsBefore(content, since) {
			break
		}
	}
	slices.Reverse(files)
	return files
}

func beginsBefore(file []byte, t time.Time) bool {
	for first := range Decode(file) {
		return first.Zero+first.From < t.UnixMilli()
	}
	return false
}

// Journal returns a journal, also if it was kept only for an incident. Its content is empty if there is none.
func Journal(d *datadir.Directory, number uint64) File {
	name := Series{d, datadir.JournalPrefix}.Name(number)
	content, err := d.Read(name)
	if err != nil {
		content, _ = d.Read(Series{d, datadir.IncidentPrefix}.Name(number))
	}
	return File{name, content}
}
