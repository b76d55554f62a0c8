package virtualtime

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A watchdog is a product that promises to give up after a fault of ten seconds. Its fields plant bugs.
type watchdog struct {
	timeout     time.Duration
	afterFiring time.Duration // replaces the timeout once the watchdog has given up
	idleTimeout time.Duration // gives up this long after Prepare, without any fault
	addsUp      bool          // counts earlier faults towards the timeout
	keepsTimer  bool          // does not stop the timer when the fault ends
	permanent   bool          // has a fault that can't be taken back

	spent  time.Duration
	faults int // that have not been repaired
	gaveUp atomic.Bool
}

func (w *watchdog) prepare() {
	if w.gaveUp.Swap(false) && w.afterFiring != 0 {
		w.timeout = w.afterFiring
	}
	if w.idleTimeout != 0 {
		w.giveUpAfter(w.idleTimeout)
	}
}

func (w *watchdog) giveUpAfter(wait time.Duration) *time.Timer {
	return time.AfterFunc(wait, func() { w.gaveUp.Store(true) })
}

func (w *watchdog) fault() (repair func()) {
	begun, timer := time.Now(), w.giveUpAfter(w.timeout-w.spent)
	if w.permanent {
		return nil
	}
	w.faults++
	return func() {
		w.faults--
		if !w.keepsTimer {
			timer.Stop()
		}
		if w.addsUp {
			w.spent += time.Since(begun)
		}
	}
}

func (w *watchdog) limit() Limit {
	return Limit{
		Tolerated: 9 * time.Second, Deadline: 10 * time.Second, Prepare: w.prepare, Fault: w.fault,
		Intact: func() error {
			if w.gaveUp.Load() {
				return errors.New("the watchdog has fired")
			}
			return nil
		},
	}
}

func expectFailure(t *testing.T, limit Limit, want string) {
	t.Helper()
	Test(t, func(t *testing.T) {
		if got := limit.check(); !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %v, want an error with %q", got, want)
		}
	})
}

func TestAProductThatKeepsItsLimitPasses(t *testing.T) {
	for _, w := range []*watchdog{
		{timeout: 9*time.Second + 1}, {timeout: 10 * time.Second}, {timeout: 10 * time.Second, permanent: true},
	} {
		Test(t, w.limit().Check)
	}
}

func TestAProductThatBreaksItsLimitFails(t *testing.T) {
	const right, early, late = 10 * time.Second, 9 * time.Second, 10*time.Second + 1
	for name, c := range map[string]struct {
		product *watchdog
		want    string
	}{
		"early":            {&watchdog{timeout: early}, "round 1: gave up too early, after 9s of a fault"},
		"late":             {&watchdog{timeout: late}, "round 1: not handled in time, after 10s"},
		"early, permanent": {&watchdog{timeout: early, permanent: true}, "round 1: gave up too early"},
		"late, permanent":  {&watchdog{timeout: late, permanent: true}, "round 1: not handled in time"},
		"while idle":       {&watchdog{timeout: right, idleTimeout: 59 * time.Second}, "1m0s without a fault"},
		"after the repair": {&watchdog{timeout: right, keepsTimer: true}, "since the end of a fault of 9s"},
		"faults add up":    {&watchdog{timeout: right, addsUp: true}, "9s of a second fault"},
		"early in round 2": {&watchdog{timeout: right, afterFiring: early}, "round 2: gave up too early"},
		"late in round 2":  {&watchdog{timeout: right, afterFiring: late}, "round 2: not handled in time"},
	} {
		t.Run(name, func(t *testing.T) { expectFailure(t, c.product.limit(), c.want) })
	}
}

func TestAProductThatDoesNotRecoverFails(t *testing.T) {
	limit := (&watchdog{timeout: 10 * time.Second}).limit()
	limit.Prepare = func() {}
	expectFailure(t, limit, "since the recovery")
}

func TestGivingUpIsNotEnoughIfHandledAsksForMore(t *testing.T) {
	limit := (&watchdog{timeout: 10 * time.Second}).limit()
	limit.Handled = func() error { return errors.New("no successor") }
	expectFailure(t, limit, "not handled in time, after 10s of a fault: no successor")
}

func TestBoundsThatCouldHideAFactorOfTwoAreRefused(t *testing.T) {
	limit := (&watchdog{timeout: 10 * time.Second}).limit()
	limit.Deadline = 2 * limit.Tolerated
	expectFailure(t, limit, "got the deadline 18s")
}

func TestAFailedCheckLeavesNoFaultBehind(t *testing.T) {
	for _, w := range []*watchdog{{timeout: time.Second}, {timeout: time.Hour}} {
		expectFailure(t, w.limit(), "round 1")
		if w.faults != 0 {
			t.Errorf("with a timeout of %v: got %d faults, want 0", w.timeout, w.faults)
		}
	}
}
