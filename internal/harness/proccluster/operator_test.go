//go:build linux

package proccluster

import (
	"errors"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func TestOnlyARefusedCommandIsRepeated(t *testing.T) {
	for _, test := range []struct {
		name        string
		first       string // what the command does the first time; it succeeds afterwards
		strict      bool
		wantRepeats int
		wantFinding string
	}{
		{name: "succeeds", first: "exit 0"},
		{name: "refused", first: "echo no leader; exit 1", strict: true, wantRepeats: 1},
		{name: "silent", first: "exit 1", wantRepeats: 1},
		{
			name: "silent and strict", first: "exit 1", strict: true,
			wantFinding: "silent: 'driftless cluster add' failed without a message",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Chdir(t.TempDir()) // the shell takes the word "cluster" for its script
			must(t, os.WriteFile("cluster", []byte("[ -e tried ] && exit 0; : >tried; "+test.first), 0o600))
			virtualtime.Test(t, func(t *testing.T) {
				repeats := 0
				o := &Operator{Program: "sh", Strict: test.strict, Failed: func(string) { repeats++ }}
				_, err := o.Cluster(t.Context(), "add")
				expectFinding(t, err, test.wantFinding)
				if repeats != test.wantRepeats {
					t.Errorf("got %d repeats, want %d", repeats, test.wantRepeats)
				}
			})
		})
	}
}

func TestAnAttemptThatKeepsFailingIsAFinding(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		expectFinding(t, Retry(t.Context(), nil, func() error { return errors.New("refused") }), "stuck: refused")
	})
}

func TestACrashIsAFindingEvenIfTheAttemptSucceeds(t *testing.T) {
	s := newServer(t)
	must(t, s.Launch(shell("echo panic; exit 2")))
	<-s.Exited()
	err := Retry(t.Context(), []*Server{s}, func() error { return nil })
	expectFinding(t, err, "crashed: server 1 has ended with exit code 2: panic")
}
