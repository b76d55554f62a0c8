package main

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	// scenarioTimeout ends a scenario that hangs. It is far longer than any working scenario takes.
	scenarioTimeout = 3 * time.Minute
	// briefTimeout ends a call that would otherwise wait forever. It is long enough for the call to reach its server.
	briefTimeout = 5 * time.Second
	// firstPort is the number above which a scenario allocates ports. No lower port is allocated, because with
	// service.Config.Members a server listens for peers on the port that is 100 below its client port.
	firstPort = 7400
)

// A scenario is a sequence of calls, with its own servers, directories and loopback address.
type scenario struct {
	ctx                context.Context
	name, folder, host string
	directories, ports int // how many directories and ports have been allocated
	cleanups           []func()
	lines              strings.Builder
	failure            error
}

func (s *scenario) run(calls func(*scenario)) {
	ctx, cancel := context.WithTimeout(context.Background(), scenarioTimeout)
	s.ctx = ctx
	defer func() {
		cancel() // Cancel before the cleanups run, so that no server waits to transfer its leadership.
		for _, cleanup := range slices.Backward(s.cleanups) {
			cleanup()
		}
	}()
	calls(s)
}

// note records the outcome of a call: its error, or else its results. The name in call must be unique within the
// scenario, because outcomes are compared by name.
func (s *scenario) note(call string, err error, results ...any) {
	outcome := strings.TrimSpace("ok " + fmt.Sprintln(results...))
	if err != nil {
		outcome = describe(err)
	}
	fmt.Fprintf(&s.lines, "%s/%s: %s\n", s.name, call, outcome)
}

// must aborts the scenario if a step of its setup has failed. Otherwise two releases could agree merely because the
// setup failed in both.
func (s *scenario) must(step string, err error) {
	if err != nil {
		s.failure = fmt.Errorf("%s/%s: %w", s.name, step, err)
		runtime.Goexit()
	}
}

// await polls until a condition holds.
func (s *scenario) await(what string, holds func() bool) {
	for !holds() {
		s.must("waiting for "+what, s.ctx.Err())
		time.Sleep(20 * time.Millisecond)
	}
}

// briefly returns a context with a short timeout, for a call that is expected to block until its deadline.
func (s *scenario) briefly() context.Context {
	ctx, cancel := context.WithTimeout(s.ctx, briefTimeout)
	s.cleanups = append(s.cleanups, cancel)
	return ctx
}

func (s *scenario) newDirectory() string {
	s.directories++
	return filepath.Join(s.folder, fmt.Sprint(s.directories))
}

// newAddress returns an unused address on the scenario's own loopback host.
func (s *scenario) newAddress() string {
	s.ports++
	return fmt.Sprint(s.host, ":", firstPort+s.ports)
}

func (s *scenario) newListener() net.Listener {
	listener, err := net.Listen("tcp", s.newAddress())
	s.must("listen", err)
	s.cleanups = append(s.cleanups, func() { _ = listener.Close() }) // The error is ignored, because a server may have closed the listener.
	return listener
}

func accepts(address string) bool {
	connection, err := net.Dial("tcp", address)
	return err == nil && connection.Close() == nil
}

// errorOf returns only the error of a call, for calls whose result is irrelevant or differs between runs.
func errorOf[T any](_ T, err error) error { return err }
