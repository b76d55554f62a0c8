package kv

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

func storeExpiring(s *Store, index raft.Index, key string) {
	command, _ := AppendTransaction(nil, nil, []Change{{Key: key, TTL: 10 * time.Second}})
	s.Apply(index, command)
}

func TestTheTimeOfAKeyStartsWithATickThatHasSeenIt(t *testing.T) {
	s := New(1)
	storeExpiring(s, 7, "a")
	s.Apply(8, AppendTick(nil, 53*time.Second, 6))
	s.Apply(9, AppendTick(nil, 54*time.Second, 8))
	if _, got, _ := s.Clock(); got != 64*time.Second {
		t.Errorf("got the deadline %v, want 64s", got)
	}
}

func TestOneTickDeletesOnlyAFewOfManyOverdueKeys(t *testing.T) {
	s := New(1)
	for i := range 500 {
		storeExpiring(s, 1, fmt.Sprint(i))
	}
	s.Apply(2, AppendTick(nil, 0, 1))
	if s.Apply(3, AppendTick(nil, time.Hour, 2)); s.View().Items() != 436 {
		t.Errorf("got %d keys, want 436", s.View().Items())
	}
}

func TestARestoredKeyGetsItsWholeTimeAgain(t *testing.T) {
	s, saved := New(1), new(bytes.Buffer)
	storeExpiring(s, 1, "a")
	s.Apply(2, AppendTick(nil, 0, 1))
	s.View().WriteTo(saved)
	s.LoadBackup(saved, 100)
	s.Apply(101, AppendTick(nil, 9*time.Second, 1))
	if _, got, _ := s.Clock(); got != 19*time.Second {
		t.Errorf("got the deadline %v, want 19s", got)
	}
}

func FuzzAnyCommandsLeaveAStoreThatLoadsAsItself(f *testing.F) {
	transaction, _ := AppendTransaction(nil, []Condition{{Key: "b"}}, []Change{{Key: "a", Delete: true}, {Key: "b", TTL: time.Second}})
	renewal, _ := AppendRenew(nil, "a", 1)
	f.Add(transaction, AppendTick(nil, time.Second, 9))
	f.Add(AppendTick(nil, time.Second, 9), renewal)
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s, loaded, saved := New(1), New(1), new(bytes.Buffer)
		storeExpiring(s, 1, "a")
		s.Apply(2, first)
		s.Apply(3, second)
		s.View().WriteTo(saved)
		if damage := loaded.LoadStream(saved); damage != statemachine.Intact || loaded.Digest() != s.Digest() {
			t.Errorf("got %v and the digest %x, want %x", damage, loaded.Digest(), s.Digest())
		}
	})
}
