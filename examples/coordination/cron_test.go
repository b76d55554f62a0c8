package coordination

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// A runner runs a job once per period. RunOnce is a runner.
type runner func(ctx context.Context, c *client.Client, period string, job func(context.Context) error) error

// named returns the runner that calls RunJobOnce with a name.
func named(name string) runner {
	return func(ctx context.Context, c *client.Client, period string, job func(context.Context) error) error {
		return RunJobOnce(ctx, c, name, period, job)
	}
}

// lastPeriodOnly is a runner that knows only the keys "cron/lock" and "cron/done", as the shell recipe does.
func lastPeriodOnly(ctx context.Context, c *client.Client, period string, job func(context.Context) error) error {
	lock, err := c.Lock(ctx, "cron/lock", nil, ttl)
	if err != nil {
		return err
	}
	defer unlock(lock)
	if last, _, err := c.Get(ctx, "cron/done", client.Linearizable); err != nil || string(last.Value) == period {
		return err
	}
	if err := job(lock.Context()); err != nil {
		return err
	}
	_, err = c.Transact(ctx, []client.Condition{lock.Held()}, client.Change{Key: "cron/done", Value: []byte(period)})
	return err
}

// withEachRecipe runs a test for RunOnce and for RunJobOnce.
func withEachRecipe(t *testing.T, test func(t *testing.T, c *client.Client, run runner)) {
	withClient(t, func(t *testing.T, c *client.Client) {
		t.Run("RunOnce", func(t *testing.T) { test(t, c, RunOnce) })
		t.Run("RunJobOnce", func(t *testing.T) { test(t, c, named("report")) })
	})
}

// A call is a call of a runner, and whether that call must run the job.
type call struct {
	run      runner
	period   string
	wantsRun bool
}

// expectCalls makes the calls in order.
func expectCalls(t *testing.T, c *client.Client, calls []call) {
	t.Helper()
	for i, call := range calls {
		ran := false
		err := call.run(t.Context(), c, call.period, func(context.Context) error {
			ran = true
			return nil
		})
		if err != nil || ran != call.wantsRun {
			t.Errorf("call %d, for %q: ran is %v with the error %v, want %v", i, call.period, ran, err, call.wantsRun)
		}
	}
}

func TestAJobRunsOnOneOfSeveralMachines(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		for _, runners := range [][]runner{
			{RunOnce, lastPeriodOnly, RunOnce, lastPeriodOnly},
			slices.Repeat([]runner{named("report")}, 3),
		} {
			var runs atomic.Int32
			job := func(ctx context.Context) error {
				runs.Add(1)
				time.Sleep(200 * time.Millisecond) // The other machines ask for the lock meanwhile.
				return ctx.Err()
			}
			var machines sync.WaitGroup
			for _, run := range runners {
				machines.Go(func() {
					if err := run(t.Context(), c, "monday", job); err != nil {
						t.Error(err)
					}
				})
			}
			machines.Wait()
			if runs.Load() != 1 {
				t.Errorf("got %d runs, want 1", runs.Load())
			}
		}
	})
}

func TestEachPeriodRunsOnceAlthoughAMachineIsLate(t *testing.T) {
	withEachRecipe(t, func(t *testing.T, c *client.Client, run runner) {
		expectCalls(t, c, []call{
			{run, "12:00", true},
			{run, "12:01", true},
			{run, "12:02", true},
			{run, "12:00", false},
			{run, "12:01", false},
			{run, "12:02", false},
			{run, "12:03", true},
		})
	})
}

func TestJobsWithDifferentNamesAreIndependent(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		// The other jobs run while the report holds its lock.
		err := RunJobOnce(t.Context(), c, "report", "monday", func(context.Context) error {
			expectCalls(t, c, []call{{named("cleanup"), "monday", true}, {RunOnce, "monday", true}})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		expectCalls(t, c, []call{
			{named("report"), "monday", false},
			{named("cleanup"), "monday", false},
			{named("report"), "lock", true},
			{named("report/done"), "monday", true},
		})
	})
}

func TestRunOnceSharesItsPeriodsWithCallersThatKnowOnlyTheLastPeriod(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		expectCalls(t, c, []call{
			{lastPeriodOnly, "12:00", true},
			{RunOnce, "12:01", true},
			{RunOnce, "12:00", false},
			{lastPeriodOnly, "12:01", false},
			{lastPeriodOnly, "12:02", true},
			{RunOnce, "12:02", false},
			{lastPeriodOnly, "12:03", true},
			{RunOnce, "12:01", false},
			{RunOnce, "12:02", false},
			{lastPeriodOnly, "12:03", false},
		})
	})
}

func TestTheLastPeriodIsRememberedAfterItsKeyHasExpired(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		expectCalls(t, c, []call{{RunOnce, "january", true}})
		key := cronKeys{prefix: "cron/"}.done("january")
		if _, err := c.Transact(t.Context(), nil, client.Change{Key: key, Delete: true}); err != nil {
			t.Fatal(err)
		}
		expectCalls(t, c, []call{{RunOnce, "january", false}})
	})
}

func TestDeletingTheLastPeriodRunsTheJobAgain(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		expectCalls(t, c, []call{{RunOnce, "january", true}})
		deleteLastPeriod(t, c)
		expectCalls(t, c, []call{{RunOnce, "january", true}})
	})
}

func TestDeletingTheLastPeriodRepeatsNoEarlierPeriod(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		expectCalls(t, c, []call{{RunOnce, "january", true}, {RunOnce, "february", true}})
		deleteLastPeriod(t, c)
		expectCalls(t, c, []call{{RunOnce, "january", false}, {RunOnce, "february", true}, {RunOnce, "february", false}})
	})
}

func deleteLastPeriod(t *testing.T, c *client.Client) {
	t.Helper()
	if _, err := c.Transact(t.Context(), nil, client.Change{Key: "cron/done", Delete: true}); err != nil {
		t.Fatal(err)
	}
}

func TestAJobRunsOnceInAFullStore(t *testing.T) {
	t.Parallel()
	_, c := servicetest.New(t, func(config *service.Config) { config.QuotaBytes = 1 << 20 })
	report := named("report")
	expectCalls(t, c, []call{{RunOnce, "monday", true}, {report, "day 7", true}})
	fill := func() {
		for i, size := 0, 100<<10; size > 0; i++ {
			if _, err := c.Put(t.Context(), fmt.Sprint("data/", size, "/", i), make([]byte, size)); isStoreFull(err) {
				size /= 4
			} else if err != nil {
				t.Fatal(err)
			}
		}
	}
	fill()
	for _, next := range []call{
		{run: report, period: "day 8"},
		{run: report, period: "day 9"},
		{run: report, period: "day 10"}, // The label is longer than the last one.
		{run: named("new"), period: "day 10"},
	} {
		expectCalls(t, c, []call{{next.run, next.period, true}, next, next})
	}
	expectCalls(t, c, []call{{report, "day 7", false}})
	deleteLastPeriod(t, c)
	fill()
	expectCalls(t, c, []call{{RunOnce, "monday", true}, {RunOnce, "monday", false}})
}

func TestAPeriodMayBeLongerThanAKey(t *testing.T) {
	long := strings.Repeat("x", 2000)
	withClient(t, func(t *testing.T, c *client.Client) {
		expectCalls(t, c, []call{{RunOnce, long, true}, {RunOnce, "next", true}, {RunOnce, long, false}})
	})
}

func TestACancelledJobStopsAndRunsAgainOnTheNextMachine(t *testing.T) {
	withEachRecipe(t, func(t *testing.T, c *client.Client, run runner) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err := run(ctx, c, "monday", func(ctx context.Context) error {
			cancel()
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(time.Minute):
				return nil
			}
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
		expectCalls(t, c, []call{{run, "monday", true}})
	})
}

func TestAJobThatFinishesDespiteItsCancellationIsNotRepeated(t *testing.T) {
	withEachRecipe(t, func(t *testing.T, c *client.Client, run runner) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err := run(ctx, c, "monday", func(context.Context) error {
			cancel()
			return nil
		})
		if err != nil {
			t.Error(err)
		}
		expectCalls(t, c, []call{{run, "monday", false}})
	})
}
