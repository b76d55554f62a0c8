package cli

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// WarnOfContextVariable says so if the environment overrides the context in use: commands would change another cluster.
func (s Streams) WarnOfContextVariable(used string) {
	if named := os.Getenv("DRIFTLESS_CONTEXT"); named != "" && named != used {
		fmt.Fprintf(s.Err, "driftless: DRIFTLESS_CONTEXT is %q, so commands use that context until you unset it\n", named)
	}
}

// A slow command says why after this time, and then regularly.
const (
	FirstNoticeAfter = 2 * time.Second
	noticeInterval   = 10 * time.Second
)

// PrintDelayNotices prints what describe returns once work has taken two seconds, and then regularly, until the returned
// function is called. An empty description is not printed.
func (s Streams) PrintDelayNotices(describe func() string) (stop func()) {
	ctx, end := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		begun := time.Now()
		for pause := FirstNoticeAfter; environment.Sleep(ctx, pause); pause = noticeInterval {
			if text := describe(); text != "" {
				fmt.Fprintf(s.Err, "driftless: after %v: %s\n", time.Since(begun).Round(time.Second), text)
			}
		}
	})
	return func() { end(); running.Wait() }
}
