package locked

import (
	"maps"
	"os/signal"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// startWitness returns a witness that some signals have hit.
func startWitness(t *testing.T, hits ...syscall.Signal) *groupWitness {
	t.Helper()
	for _, number := range hits {
		if signal.Ignored(number) {
			t.Skipf("the witness would inherit that %v is ignored", number)
		}
	}
	w := &groupWitness{}
	if w.start(); w.parent == nil {
		t.Fatal("got no witness, want one that runs")
	}
	t.Cleanup(func() { w.stop() })
	for _, number := range hits {
		if err := syscall.Kill(w.pid, number); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func TestASignalToTheGroupDoesNotHideAnotherToTheHolder(t *testing.T) {
	const toGroup, toHolder = syscall.SIGQUIT, syscall.SIGTERM // Tests in the background ignore the SIGINT of Ctrl-C.
	updates, ended := make(chan update, 2), make(chan result, 1)
	updates <- update{Signal: toGroup}
	updates <- update{Signal: toHolder}
	got := map[syscall.Signal]testimony{}
	new(job).relay(updates, startWitness(t, toGroup), ended, func(u update) {
		if got[u.Signal] = u.Witness; u.Signal == toHolder {
			ended <- result{}
		}
	})
	if want := (map[syscall.Signal]testimony{toGroup: witnessHit, toHolder: witnessMissed}); !maps.Equal(got, want) {
		t.Errorf("got the testimonies %v, want %v", got, want)
	}
}

func TestAWitnessTellsOfEverySignalThatHasHitIt(t *testing.T) {
	hits := []syscall.Signal{syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2}
	testimonyOn := startWitness(t, hits...).stop()
	for _, number := range hits {
		if got := testimonyOn(number); got != witnessHit {
			t.Errorf("%v: got the testimony %v, want %v", number, got, witnessHit)
		}
	}
}

func TestAHolderThatLeadsNoSessionTakesNoSignalForAHangUp(t *testing.T) {
	if session, _ := unix.Getsid(0); session == syscall.Getpid() {
		t.Skip("the test leads its session")
	}
	updates, ended := make(chan update, 1), make(chan result, 1)
	updates <- update{Signal: syscall.SIGHUP}
	(&job{AtTerminal: true}).relay(updates, startWitness(t), ended, func(u update) {
		if u.IsHangUp {
			t.Error("got a hang-up, want an ordinary signal")
		}
		ended <- result{}
	})
}

func TestAWitnessDoesNotInheritTheIdleTimeoutOfShells(t *testing.T) {
	t.Setenv("TMOUT", "1")
	if slices.Contains(startWitness(t).parent.Environ(), "TMOUT=1") {
		t.Error("got a witness with TMOUT=1, which ends bash's read, want one without it")
	}
}
