package environment_test

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// dialOften gives each dial two seconds, as the product's callers do, and returns how the last has ended.
func dialOften(t *testing.T, dial environment.Dialer, times int) (connection net.Conn, err error) {
	t.Helper()
	r := environment.NewRedialer(t.Context(), dial)
	for ; times > 0 && connection == nil; times-- {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		connection, err = r.Dial(ctx, "name:1")
		cancel()
	}
	return connection, err
}

func TestADialThatOutlastsItsCallerServesALaterOne(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		begun := time.Now()
		connection, err := dialOften(t, func(ctx context.Context, _ string) (net.Conn, error) {
			if !environment.Sleep(ctx, 5*time.Second) {
				return nil, ctx.Err()
			}
			near, _ := net.Pipe()
			return near, nil
		}, 9)
		if took := time.Since(begun); connection == nil || took != 5*time.Second {
			t.Errorf("got %v after %v, want a connection after 5s", err, took)
		}
	})
}

func TestALateCallerIsToldWhyAnEarlierDialHasFailed(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		want := errors.New("no such host")
		_, err := dialOften(t, func(ctx context.Context, _ string) (net.Conn, error) {
			environment.Sleep(ctx, 5*time.Second)
			return nil, want
		}, 3)
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	})
}

func TestAConnectionThatNoCallerTakesIsClosed(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		_, _ = dialOften(t, func(context.Context, string) (net.Conn, error) {
			time.Sleep(5 * time.Second)
			return near, nil
		}, 1)
		if _, err := far.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("got %v, want EOF", err)
		}
	})
}
