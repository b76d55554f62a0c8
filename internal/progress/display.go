package progress

import (
	"io"
	"sync"
	"sync/atomic"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/driftless-raft/driftless/internal/progress/meter"
)

// A Display shows a step in the last line of a terminal, with a bar if its total is known. It is safe for concurrent
// use.
type Display struct {
	Terminal io.Writer

	text  atomic.Pointer[string] // read by the goroutine that draws
	mutex sync.Mutex
	shown Bar
}

// Show replaces what is shown. It stays until [Display.Hide].
func (d *Display) Show(step meter.Step) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.text.Store(&step.Text)
	if d.shown.bar == nil {
		d.shown.container = mpb.New(mpb.WithOutput(d.Terminal), mpb.WithAutoRefresh(), mpb.ForceTTY())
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
