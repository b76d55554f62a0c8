package trace

import (
	"fmt"
	"io"
	"math"
	"os"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// An Excerpt says which part of some journals to merge. All fields are optional.
type Excerpt struct {
	// Zero is the time of day at which the clock of each file was 0. It places the runs that exchanged no messages.
	Zero map[string]time.Time
	// From and To limit the steps of the files in Zero, unless To is zero.
	From, To time.Time
	// Steps is how many to emit at most.
	Steps uint64
	// Open replaces [os.Open].
	Open func(name string) (io.ReadCloser, error)
}

// Merge is the function of that name, for the excerpt.
func (e Excerpt) Merge(files []string, emit func(*Event)) (uint64, error) {
	if e.Open == nil {
		e.Open = func(name string) (io.ReadCloser, error) { return os.Open(name) }
	}
	m := &merger{Excerpt: e, sent: map[uint64]runInstant{}}
	for _, name := range files {
		if err := m.indexMessages(name); err != nil {
			return m.inputs, err
		}
	}
	m.align()
	return m.inputs, m.emitAll(emit)
}

// replayFile calls ReplayJournal on a file, and adds its name to errors.
func (e *Excerpt) replayFile(name string, watch func(*Replayed, *raft.Input, *raft.Effects) bool) error {
	file, err := e.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // It was only read.
	from, to := time.Duration(math.MinInt64), time.Duration(math.MaxInt64)
	if zero, known := e.Zero[name]; known && !e.To.IsZero() {
		from, to = e.From.Sub(zero), e.To.Sub(zero)
	}
	_, err = ReplayJournal(file, func(p *Replayed, in *raft.Input, out *raft.Effects) bool {
		return time.Duration(p.At) < from || time.Duration(p.At) <= to && watch(p, in, out)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
