package recording

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
)

// A Writer keeps the summaries of a run in files. The last line of the newest file is the present period, and is
// overwritten as that grows, so that the file shows when a process has crashed. That file is also held in memory, and so
// outlasts a disk that is full or hangs.
type Writer struct {
	files    Series
	maxBytes int64
	wake     chan struct{}

	mutex  sync.Mutex
	number uint64 // number is the number of the newest file.
	text   []byte
	closed int // closed is the length of the part of text whose periods have ended.

	// Only Run uses these.
	file     environment.File
	stored   int // stored is how many bytes of the file will not be overwritten.
	syncedAt time.Time
}

const (
	fileBytes = 256 << 10
	// unwrittenBytesMax limits the summaries that are held in memory while the disk fails. It is enough for about half
	// a day.
	unwrittenBytesMax = 8 * fileBytes
	syncInterval      = 10 * time.Second
)

// NewWriter returns a writer that keeps about so many bytes.
func NewWriter(d *datadir.Directory, maxBytes int64) *Writer {
	w := &Writer{files: Series{d, datadir.SummaryPrefix}, maxBytes: maxBytes, wake: make(chan struct{}, 1)}
	w.number = slices.Max(append(w.files.Numbers(), 0)) + 1
	return w
}

// Put replaces the present period. If that has ended, the next call begins another.
func (w *Writer) Put(s *Summary, hasEnded bool) {
	line, _ := json.Marshal(s) // It has only numbers and words.
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.text = append(append(w.text[:w.closed], line...), '\n')
	if hasEnded && len(w.text) < unwrittenBytesMax {
		w.closed = len(w.text)
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Summaries is like the function [Summaries], but includes what has not been written to disk yet.
func (w *Writer) Summaries(since time.Time) []File {
	w.mutex.Lock()
	newest := File{w.files.Name(w.number), bytes.Clone(w.text)}
	w.mutex.Unlock()
	earlier := slices.DeleteFunc(Summaries(w.files.Directory, since), func(f File) bool { return f.Name >= newest.Name })
	return append(earlier, newest)
}

// Close has Run return once it has written all. Put must not be called afterwards.
func (w *Writer) Close() { close(w.wake) }

// Run writes the files. After a failure it tries again with the next change.
func (w *Writer) Run() {
	for range w.wake {
		w.write()
	}
	w.syncedAt = time.Time{} // The machine may be switched off next.
	w.write()
	if w.file != nil {
		_ = w.file.Close()
	}
}

func (w *Writer) write() {
	if w.file == nil && !w.create() {
		return
	}
	w.mutex.Lock()
	rest, closed := bytes.Clone(w.text[w.stored:]), w.closed
	w.mutex.Unlock()
	if _, err := w.file.WriteAt(rest, int64(w.stored)); err != nil {
		return
	}
	w.stored = closed
	if time.Since(w.syncedAt) >= syncInterval {
		_, w.syncedAt = w.file.SyncData(), time.Now()
	}
	if int64(closed) >= w.fileBytes() {
		_ = w.file.Close()
		w.mutex.Lock()
		w.number, w.text, w.closed = w.number+1, w.text[closed:], w.closed-closed
		w.mutex.Unlock()
		w.file, w.stored = nil, 0
	}
}

func (w *Writer) fileBytes() int64 { return max(4<<10, min(fileBytes, w.maxBytes/8)) }

// create begins the newest file, compresses the one before, and removes the oldest.
func (w *Writer) create() bool {
	d, previous := w.files.Directory, w.files.Name(w.number-1)
	file, err := d.Begin(w.files.Name(w.number))
	if err != nil {
		return false
	}
	if text, err := d.Read(previous); err == nil && len(text) >= 4<<10 && !isCompressed(text) {
		var packed bytes.Buffer
		to := gzip.NewWriter(&packed)
		_, _ = to.Write(text)
		_, _ = to.Close(), d.Write(previous, packed.Bytes()) // If this fails, the file stays uncompressed.
	}
	// A server that crashes again and again must not push out the history before its first crash.
	if brief := w.number - FilesMax/10; len(w.files.Numbers()) > FilesMax/2 && w.files.Size(brief) < 4<<10 {
		_ = d.Remove(w.files.Name(brief))
	}
	w.file = file
	w.files.Trim(w.number, w.maxBytes-w.fileBytes())
	return true
}
