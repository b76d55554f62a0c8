//go:build unix

package emulatortest

import (
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/embedded/emulator"
)

// Start switches a board on until the test ends.
func Start(t testing.TB, o *emulator.Options) *emulator.Board {
	t.Helper()
	b, err := emulator.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Cut(); err != nil {
			t.Error(err)
		}
	})
	return b
}

// Talk sends input and fails the test unless the next line starts with want.
func Talk(t testing.TB, b *emulator.Board, typed, want string) {
	t.Helper()
	if err := b.Say(typed); err != nil {
		t.Fatal(err)
	}
	select {
	case line, on := <-b.Lines():
		if !on || !strings.HasPrefix(line, want) {
			t.Fatalf("after %q the board says %q (on: %v), not %q", typed, line, on, want)
		}
	case <-time.After(time.Minute):
		t.Fatalf("after %q the board says nothing", typed)
	}
}
