package hashicorptest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/internal/fsmcall"
	"github.com/driftless-raft/driftless/adapters/internal/harness"
)

// hangTimeout is how long the rare calls may take together before the FSM is reported as hanging.
const hangTimeout = 10 * time.Second

// checkRareCalls makes the calls that hashicorp/raft makes around a membership change, which the simulated clusters
// never make. It returns an error if the FSM hangs or panics, or if the final snapshot and restore fail.
func (s *Subject[M]) checkRareCalls() error {
	var step atomic.Value
	ended := make(chan error, 1)
	// This goroutine outlives the call only if the FSM hangs.
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				ended <- fmt.Errorf("the FSM panics: %v", cause)
			}
		}()
		ended <- s.makeRareCalls(func(name string) { step.Store(name) })
	}()
	var err error
	select {
	case err = <-ended:
	case <-time.After(hangTimeout):
		err = errors.New("the FSM hangs: does Persist unlock what Release should?")
	}
	if err != nil {
		return fmt.Errorf("after %s, %w", step.Load(), err)
	}
	return nil
}

func (s *Subject[M]) makeRareCalls(begin func(step string)) error {
	follower, leader, random, index := s.New(), s.New(), rand.New(rand.NewPCG(1, 1)), uint64(0)
	if s.Close != nil {
		defer s.Close(follower)
		defer s.Close(leader)
	}
	apply := func(isCommand bool, to ...M) {
		index++
		data := s.Command(random)
		for _, fsm := range to {
			fsmcall.Apply(fsm, logsOf([]harness.Entry{{Index: index, Data: bytes.Clone(data), Command: isCommand}}))
		}
	}
	begin("StoreConfiguration")
	if _, stores := any(leader).(raft.ConfigurationStore); stores {
		apply(false, follower, leader)
	}
	apply(true, follower, leader)
	begin("a snapshot that was released without Persist")
	if unused, err := follower.Snapshot(); err == nil {
		unused.Release()
	}
	apply(true, follower, leader)
	apply(true, leader)
	open, err := follower.Snapshot()
	if err != nil {
		// The simulated runs have already judged the errors of Snapshot.
		return nil
	}
	begin("a Restore beside an open snapshot")
	return restoreBeside(open, follower, leader)
}

func restoreBeside(open raft.FSMSnapshot, follower, leader raft.FSM) error {
	// Persist may fail, because the restore makes the open snapshot outdated.
	persist := sync.OnceFunc(func() { _, _ = fsmcall.Persist(open, snapshotTime) })
	defer persist()
	taken, err := leader.Snapshot()
	if err != nil {
		return err
	}
	state, err := fsmcall.Persist(taken, snapshotTime)
	if err != nil {
		return err
	}
	// Restore may wait until the open snapshot is released, so another goroutine persists and releases it after a
	// moment.
	defer time.AfterFunc(100*time.Millisecond, persist).Stop()
	return follower.Restore(io.NopCloser(bytes.NewReader(state)))
}
