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

// Name returns that of a file.
func (s Series) Name(number uint64) string { return fmt.Sprintf("%s%016x", s.Prefix, number) }

// Number is the inverse of Name, and reports whether the name is one of the series.
func (s Series) Number(name string) (uint64, bool) {
	digits, is := strings.CutPrefix(name, s.Prefix)
	number, err := strconv.ParseUint(digits, 16, 64)
	return number, is && err == nil
}

// Numbers returns those of the existing files, the oldest first.
func (s Series) Numbers() (numbers []uint64) {
	entries, _ := s.Directory.List() // If it can't be read, no file can be made there either.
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

// Fit looks at the files before a number. It returns the oldest, which exceed some room, and the size of the others.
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

// Trim removes the excess of Fit. The next call tries again if that fails.
func (s Series) Trim(before uint64, room int64) (used int64) {
	excess, used := s.Fit(before, room)
	for _, number := range excess {
		_ = s.Directory.Remove(s.Name(number))
	}
	return used
}

// A File is one of a recorder, in memory.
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
