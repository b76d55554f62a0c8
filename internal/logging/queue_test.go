package logging

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// A gatedLog takes lines once its gate is closed.
type gatedLog struct {
	gate chan struct{}
	text strings.Builder
}

func (l *gatedLog) Write(line []byte) (int, error) {
	<-l.gate
	return l.text.Write(line)
}

func TestALineIsWrittenWhenItsCallReturns(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var got strings.Builder
		Queued(slog.New(slog.NewTextHandler(&got, nil))).With("a", 1).WithGroup("g").Info("line", "b", 2)
		if want := "msg=line a=1 g.b=2\n"; !strings.HasSuffix(got.String(), want) {
			t.Errorf("got %q, want %q", got.String(), want)
		}
	})
}

func TestABlockedLogCostsOneWaitAndCountsWhatItDrops(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		log, begun := &gatedLog{gate: make(chan struct{})}, time.Now()
		logger := Queued(slog.New(slog.NewTextHandler(log, nil)))
		for range 1 + maxLines + 7 {
			logger.Info("line")
		}
		close(log.gate)
		Flush(logger)
		lines := strings.Split(strings.TrimSpace(log.text.String()), "\n")
		if last := lines[len(lines)-1]; time.Since(begun) != maxWait || !strings.HasSuffix(last, `dropped" lines=7`) {
			t.Errorf("got %q after %v, want 7 dropped lines after %v", last, time.Since(begun), maxWait)
		}
	})
}
