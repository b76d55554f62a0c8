package kv_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestEveryKeyIsFoundUntilItIsDeletedAsADeepTreeIsEmptied(t *testing.T) {
	const count = 3000 // three levels
	store, key := kv.New(1), func(i int) string { return fmt.Sprintf("%04d", i) }
	for i := range count {
		put, _ := kv.Put(key(i), nil)
		store.Apply(1, put)
	}
	for deleted, i := range rand.New(rand.NewPCG(1, 1)).Perm(count) {
		remove, _ := kv.Delete(key(i))
		if outcome, _ := kv.ParseResponse(store.Apply(1, remove)); outcome != kv.Done {
			t.Fatalf("key %d, after %d deletions: %v", i, deleted, outcome)
		}
	}
	for item := range store.View().Range("", "") {
		t.Errorf("%q is left", item.Key)
	}
}

func TestAKeyThatIsOverwrittenOftenHasItsLastValue(t *testing.T) {
	store := kv.New(1)
	for i := range 1000 { // more bytes than a leaf can address
		for _, key := range []string{"a", "b"} {
			value := fmt.Sprint(key, i, strings.Repeat(".", 100))
			put, _ := kv.Put(key, []byte(value))
			store.Apply(1, put)
			if item, _ := kv.ParseGet(key, store.Query(kv.GetQuestion(key))); string(item.Value) != value {
				t.Fatalf("%q is read as %q", value, item.Value)
			}
		}
	}
}

func TestAWriteCopiesNoNodeUnlessAViewSharesIt(t *testing.T) {
	store := kv.New(1)
	put, _ := kv.Put("key", nil)
	alone := testing.AllocsPerRun(100, func() { store.Apply(1, put) })
	shared := testing.AllocsPerRun(100, func() { store.View(); store.Apply(1, put) })
	if alone >= shared {
		t.Errorf("a write allocates %v times, and %v times after a view", alone, shared)
	}
}

func TestARangeOverManyLeavesHoldsEachKeyBetweenItsBounds(t *testing.T) {
	const keys = 1100 // three levels
	store, key := kv.New(1), func(i int) string { return fmt.Sprintf("%04d", i) }
	for i := range keys {
		command, _ := kv.Put(key(i), nil)
		store.Apply(1, command)
	}
	for from := 0; from < keys; from += 95 {
		for to := from; to <= keys; to += 31 {
			next := from
			for item := range store.View().Range(key(from), key(to)) {
				if item.Key == key(next) {
					next++
				}
			}
			if next != to {
				t.Fatalf("the range from %d to %d ends at %d", from, to, next)
			}
		}
	}
}
