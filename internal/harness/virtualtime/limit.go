package virtualtime

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// A Limit is a duration that the manual promises: how long the product puts up with a fault before it acts.
//
// Take Tolerated and Deadline from the manual. A test that takes them from the product's constants follows every
// mistake in those constants.
type Limit struct {
	// Tolerated is the length of a fault that must cost nothing.
	Tolerated time.Duration
	// Deadline is the time from the start of a fault by which the product must have handled the fault. The deadline must
	// be less than twice Tolerated, because otherwise a product with half or twice the promised duration could pass.
	Deadline time.Duration

	// Prepare sets up what the product could give up, such as a lock, or notes it, such as the leader's term. Prepare is
	// called at the start, and again after each fault that was handled. It may wait for the cluster to recover.
	Prepare func()
	// Fault starts the fault, and returns the function that ends it. For a fault that can't be taken back, such as a
	// crash, Fault returns nil. Every fault then lasts until the deadline, and Prepare cleans up.
	Fault func() (repair func())
	// Intact returns an error if anything was given up since Prepare. Intact is not polled, because a poll would wake a
	// product that has forgotten to set its timer. So Intact should look at something that lasts, such as a counter.
	Intact func() error
	// Handled returns an error unless the product has handled the fault. If Handled is nil, any error from Intact counts
	// as handling.
	Handled func() error
}

const (
	idleTime = time.Minute
	rounds   = 3
)

// Check tests the limit from both sides, within [Test]. Check first idles for at least a minute, during which nothing
// may be given up. Then a fault that is just tolerated must cost nothing, and a longer fault must be handled by the
// deadline. Both faults happen three times, so that state which is never reset shows.
//
// A check takes about a minute plus 15 deadlines, which the contexts of the test must outlast.
func (l Limit) Check(t *testing.T) {
	t.Helper()
	if err := l.check(); err != nil {
		t.Fatal(err)
	}
}

func (l Limit) check() error {
	if l.Deadline <= l.Tolerated || l.Deadline >= 2*l.Tolerated {
		return fmt.Errorf("got the deadline %v, want one between the tolerated %v and twice that", l.Deadline, l.Tolerated)
	}
	l.Prepare()
	if err := l.intactAfter(max(idleTime, 2*l.Deadline), "without a fault"); err != nil {
		return err
	}
	for round := 1; round <= rounds; round++ {
		// The pauses differ, so that the faults meet the product's periodic timers in different phases.
		if err := l.checkRound(l.Deadline + l.Tolerated/7*time.Duration(round)); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
	}
	return nil
}

func (l Limit) checkRound(pause time.Duration) error {
	repaired, err := l.checkShortFault(pause)
	if err != nil {
		return err
	}
	if repaired {
		err = l.checkLongFault()
	} else {
		err = l.handledAfter(l.Deadline - l.Tolerated)
	}
	if err != nil {
		return err
	}
	l.Prepare()
	return l.intactAfter(pause, "since the recovery")
}

// checkShortFault reports whether the fault has ended. A fault that has not ended has lasted for the tolerated time.
func (l Limit) checkShortFault(pause time.Duration) (repaired bool, _ error) {
	repair := l.Fault()
	err := l.intactAfter(l.Tolerated, "of a fault")
	if repair == nil {
		return false, err
	}
	repair()
	if err != nil {
		return true, err
	}
	return true, l.intactAfter(pause, fmt.Sprint("since the end of a fault of ", l.Tolerated))
}

func (l Limit) checkLongFault() error {
	defer l.Fault()() // The fault also ends after a failure, since a blocked goroutine would keep the test from ending.
	if err := l.intactAfter(l.Tolerated, "of a second fault"); err != nil {
		return err
	}
	return l.handledAfter(l.Deadline - l.Tolerated)
}

func (l Limit) intactAfter(wait time.Duration, when string) error {
	time.Sleep(wait)
	synctest.Wait()
	if err := l.Intact(); err != nil {
		return fmt.Errorf("gave up too early, after %v %s: %w", wait, when, err)
	}
	return nil
}

func (l Limit) handledAfter(wait time.Duration) (err error) {
	time.Sleep(wait)
	synctest.Wait()
	if l.Handled != nil {
		err = l.Handled()
	} else if l.Intact() == nil {
		err = errors.New("got no reaction, want the product to give up")
	}
	if err != nil {
		return fmt.Errorf("not handled in time, after %v of a fault: %w", l.Deadline, err)
	}
	return nil
}
