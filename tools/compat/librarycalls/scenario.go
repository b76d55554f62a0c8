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
	// scenarioTimeout ends a scenario that hangs. No call that is meant to return may come near it.
	scenarioTimeout = 3 * time.Minute
	// briefTimeout ends a call that would wait forever, after it has had the time to reach its server.
	briefTimeout = 5 * time.Second
	// firstPort leaves room for the peer ports that service.Config.Members puts 100 below the client ports.
	firstPort = 7400
)

// A scenario is a sequence of calls, with its own servers, directories and loopback address.
type scenario struct {
	ctx                context.Context
	name, folder, host string
	directories, ports int // how many have been handed out
	cleanups           []func()
	lines              strings.Builder
	failure            error
}

func (s *scenario) run(calls func(*scenario)) {
	ctx, cancel := context.WithTimeout(context.Background(), scenarioTimeout)
	s.ctx = ctx
	defer func() {
		cancel() // No server waits to hand over its leadership.
		for _, cleanup := range slices.Backward(s.cleanups) {
			cleanup()
		}
	}()
	calls(s)
}

// note records the outcome of a call: its error, or else its results. A scenario names each call differently.
func (s *scenario) note(call string, err error, results ...any) {
	outcome := strings.TrimSpace("ok " + fmt.Sprintln(results...))
	if err != nil {
		outcome = describe(err)
	}
	fmt.Fprintf(&s.lines, "%s/%s: %s\n", s.name, call, outcome)
}

// must ends the scenario after an error. Otherwise two releases could agree only because both have failed to set it up.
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

// briefly returns the context for a call that only its deadline can end.
func (s *scenario) briefly() context.Context {
	ctx, cancel := context.WithTimeout(s.ctx, briefTimeout)
	s.cleanups = append(s.cleanups, cancel)
	return ctx
}

func (s *scenario) newDirectory() string {
	s.directories++
	return filepath.Join(s.folder, fmt.Sprint(s.directories))
}

// newAddress returns an address at which nothing listens, unless the scenario does so.
func (s *scenario) newAddress() string {
	s.ports++
	return fmt.Sprint(s.host, ":", firstPort+s.ports)
}

func (s *scenario) newListener() net.Listener {
	listener, err := net.Listen("tcp", s.newAddress())
	s.must("listen", err)
	s.cleanups = append(s.cleanups, func() { _ = listener.Close() }) // A server may have closed the listener.
	return listener
}

func accepts(address string) bool {
	connection, err := net.Dial("tcp", address)
	return err == nil && connection.Close() == nil
}

// errorOf drops a result that differs between runs, or that says nothing.
func errorOf[T any](_ T, err error) error { return err }
