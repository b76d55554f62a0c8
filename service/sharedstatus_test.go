package service

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func TestAFloodOfRequestsSharesFewStatusesAndNoneIsOlderThanItsRequest(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		shared := newSharedStatus()
		var collected atomic.Int64
		collect := func(context.Context) (*api.StatusResponse, error) {
			collected.Add(1)
			defer time.Sleep(time.Millisecond)
			return &api.StatusResponse{TimeUs: time.Now().UnixMicro()}, nil
		}
		var callers sync.WaitGroup
		for range 10_000 {
			callers.Go(func() {
				asked := time.Now()
				status, err := shared.get(t.Context(), collect)
				if err != nil || status.GetTimeUs() < asked.UnixMicro() || time.Since(asked) > 25*time.Millisecond {
					t.Errorf("asked at %d: got %v and %v after %v, want a later status", asked.UnixMicro(), status, err, time.Since(asked))
				}
			})
			time.Sleep(time.Second / 5_000)
		}
		callers.Wait()
		if got := collected.Load(); got > 50+2*50+2 {
			t.Errorf("got %d statuses in two seconds, want 50 at once and 50 a second", got)
		}
	})
}

func TestOnlyACrowdThatKeepsAskingWaitsForItsStatuses(t *testing.T) {
	for _, row := range []struct {
		callers, requests int
		waits             bool
	}{{1, 500, false}, {7, 500, false}, {20, 20, false}, {8, 500, true}} {
		virtualtime.Test(t, func(t *testing.T) {
			shared, begun, busy := newSharedStatus(), time.Now(), time.Duration(0)
			collect := func(context.Context) (*api.StatusResponse, error) {
				time.Sleep(time.Millisecond)
				busy += time.Millisecond
				return &api.StatusResponse{}, nil
			}
			var callers sync.WaitGroup
			for range row.callers {
				callers.Go(func() {
					for range row.requests {
						shared.get(t.Context(), collect)
					}
				})
			}
			callers.Wait()
			if got := time.Since(begun) - busy; (got > 0) != row.waits {
				t.Errorf("got pauses of %v, want %+v", got, row)
			}
		})
	}
}

func TestACallerThatGivesUpFailsNoOtherStatus(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		shared := newSharedStatus()
		ask := func(timeout time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			_, err := shared.get(ctx, func(ctx context.Context) (*api.StatusResponse, error) {
				time.Sleep(time.Second)
				return &api.StatusResponse{}, ctx.Err()
			})
			return err
		}
		first := make(chan error, 1)
		go func() { first <- ask(500 * time.Millisecond) }()
		time.Sleep(time.Millisecond)
		if err := ask(time.Millisecond); err == nil || len(first) > 0 {
			t.Errorf("got %v, want a timeout before the first caller's status has ended", err)
		}
		if got := ask(time.Minute); got != nil || !errors.Is(<-first, context.DeadlineExceeded) {
			t.Errorf("got %v, want a status although the first caller has failed", got)
		}
	})
}
