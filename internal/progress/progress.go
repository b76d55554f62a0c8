// Package progress shows a command's progress bar.
package progress

import (
	"os"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"
	"golang.org/x/term"
)

// A Bar is a progress bar. It shows nothing unless the output is a terminal.
type Bar struct {
	container *mpb.Progress
	bar       *mpb.Bar
}

// New shows a bar that counts up to total units.
func New(terminal *os.File, total uint64, unit string) *Bar {
	if !term.IsTerminal(int(terminal.Fd())) || total <= 1 {
		return &Bar{}
	}
	b := &Bar{container: mpb.New(mpb.WithOutput(terminal), mpb.WithWidth(64))}
	b.bar = b.container.AddBar(int64(total),
		mpb.BarRemoveOnComplete(),
		mpb.PrependDecorators(decor.Name(unit+" "), decor.CountersNoUnit("%d of %d")),
		mpb.AppendDecorators(decor.AverageETA(decor.ET_STYLE_GO)),
	)
	return b
}

// Advance shows how much is done by now.
func (b *Bar) Advance(done uint64) {
	if b.bar != nil {
		b.bar.SetCurrent(int64(done))
	}
}

// Finish takes the bar away.
func (b *Bar) Finish() {
	if b.bar == nil {
		return
	}
	b.bar.Abort(true)
	b.container.Wait()
}
