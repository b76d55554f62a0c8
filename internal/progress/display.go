package progress

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/driftless-raft/driftless/internal/wording"
)

// A Step says what a command is doing, and how far it is.
type Step struct {
	Text        string // for people, with any numbers
	Done, Total uint64 // a total of 0 is unknown
}

// Bytes returns a step such as "3 of 120 MiB sent". A total that has been passed was an estimate, and is left out.
func Bytes(done, total uint64, verb string) Step {
	if total == 0 || done > total {
		return Step{Text: fmt.Sprintf("%d MiB %s", done>>20, verb)}
	}
	return Step{Text: fmt.Sprintf("%d of %d MiB %s", done>>20, total>>20, verb), Done: done, Total: total}
}

// Keys returns a step such as "3 of 120 keys stored". Its total is treated like that of [Bytes].
func Keys(done, total uint64, verb string) Step {
	if total == 0 || done > total {
		return Step{Text: wording.Plural(done, "key") + " " + verb}
	}
	return Step{Text: fmt.Sprintf("%d of %s %s", done, wording.Plural(total, "key"), verb), Done: done, Total: total}
}

// A Counter counts the bytes that are written to it, for another goroutine to read.
type Counter struct{ atomic.Uint64 }

// Write implements [io.Writer].
func (c *Counter) Write(piece []byte) (int, error) {
	c.Add(uint64(len(piece)))
	return len(piece), nil
}

// A Display shows a step in the last line of a terminal, with a bar if its total is known. It is safe for concurrent
// use.
type Display struct {
	Terminal io.Writer

	text  atomic.Pointer[string] // read by the goroutine that draws
	mutex sync.Mutex
	shown Bar
}

// Show replaces what is shown. It stays until [Display.Hide].
func (d *Display) Show(step Step) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.text.Store(&step.Text)
	if d.shown.bar == nil {
		d.shown.container = mpb.New(mpb.WithOutput(d.Terminal), mpb.WithAutoRefresh())
		d.shown.bar = d.shown.container.AddBar(0,
			mpb.BarWidth(30), mpb.BarFillerMiddleware(onlyWithTotal),
			mpb.PrependDecorators(decor.Any(func(decor.Statistics) string { return *d.text.Load() })),
		)
	}
	d.shown.bar.SetTotal(int64(step.Total), false)
	d.shown.Advance(step.Done)
}

func onlyWithTotal(bar mpb.BarFiller) mpb.BarFiller {
	return mpb.BarFillerFunc(func(to io.Writer, now decor.Statistics) error {
		if now.Total == 0 {
			return nil
		}
		return bar.Fill(to, now)
	})
}

// Hide clears the line, and keeps it clear for other output until release is called. The display may be nil.
func (d *Display) Hide() (release func()) {
	if d == nil {
		return func() {}
	}
	d.mutex.Lock()
	d.shown.Finish()
	d.shown = Bar{}
	return d.mutex.Unlock
}
