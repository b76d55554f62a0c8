//go:build slow && unix

package coordination

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// The test pauses its own process, so it must not run in parallel with others. After a pause, the work races with the timer
// that cancels the lock's context. A context that ignores the clock is therefore found only in some rounds.
func TestWorkBeginsNoStepAfterAPauseHasCostItsLock(t *testing.T) {
	_, c := servicetest.New(t, nil)
	for round := range 3 {
		var cause error
		err := RunOnce(t.Context(), c, "today", func(ctx context.Context) error {
			expectNoStepAfterPause(ctx, t, fmt.Sprint("job ", round))
			return context.Cause(ctx)
		})
		_ = ServeAsPrimary(t.Context(), c, "address", func(ctx context.Context, _ uint64) { // The cause tells more than Unlock's result.
			expectNoStepAfterPause(ctx, t, fmt.Sprint("primary ", round))
			cause = context.Cause(ctx)
		})
		if !errors.Is(err, client.ErrLockLost) || !errors.Is(cause, client.ErrLockLost) {
			t.Errorf("got %v for the job and %v for the primary, want ErrLockLost for both", err, cause)
		}
	}
}

// expectNoStepAfterPause works on all processors, and pauses the process for longer than a holder trusts its lock.
func expectNoStepAfterPause(ctx context.Context, t *testing.T, name string) {
	const pause = ttl*3/5 + time.Second
	script := fmt.Sprintf("sleep 0.2; kill -STOP %d; sleep %.0f; kill -CONT %[1]d", os.Getpid(), pause.Seconds())
	pauser, begun := exec.CommandContext(t.Context(), "sh", "-c", script), time.Now()
	if err := pauser.Start(); err != nil {
		t.Fatal(err)
	}
	var lateSteps atomic.Int64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for lasted := time.Since(begun); lasted < 2*pause && ctx.Err() == nil; lasted = time.Since(begun) {
				if lasted > pause {
					lateSteps.Add(1)
				}
			}
		})
	}
	workers.Wait()
	if err := pauser.Wait(); err != nil || lateSteps.Load() > 0 {
		t.Errorf("%s: got %d steps after the pause and the error %v, want neither", name, lateSteps.Load(), err)
	}
}
