// Package switches is called by mutated code to learn whether a mutation is switched on. The code calls [On] only when
// the mutation would change a value or skip a statement, and a test that causes such a call is said to reach the
// mutation. A test that runs without any mutation can therefore record which mutations could affect it.
package switches

import (
	"cmp"
	"os"
	"strconv"
	"sync/atomic"
)

// The switches are controlled by environment variables, so that the child processes of a test inherit them.
const (
	// ChosenVariable holds the number of the mutation to switch on, or 0 for none.
	ChosenVariable = "DRIFTLESS_MUTATION"
	// ReachedVariable names a file in which byte N is set once mutation N is reached.
	ReachedVariable = "DRIFTLESS_MUTATIONS_REACHED"
)

// NumberMax is the highest number of a mutation.
const NumberMax = 1<<16 - 1

var (
	chosen, _ = strconv.Atoi(os.Getenv(ChosenVariable))
	record, _ = os.OpenFile(os.Getenv(ReachedVariable), os.O_WRONLY, 0)
	reached   [NumberMax + 1]atomic.Bool
	set       = []byte{1}
)

// On reports whether the mutation with the given number is switched on. If ReachedVariable names a file, On also
// records there that the mutation was reached.
func On(number int) bool {
	if record != nil {
		reach(number)
	}
	return number == chosen
}

func reach(number int) {
	if !reached[number].Load() && !reached[number].Swap(true) {
		if _, err := record.WriteAt(set, int64(number)); err != nil {
			panic(err)
		}
	}
}

// Less is a < b, or a <= b if mutated.
func Less[T cmp.Ordered](number int, a, b T) bool { return a < b || (a == b && On(number)) }

// Greater is a > b, or a >= b if mutated.
func Greater[T cmp.Ordered](number int, a, b T) bool { return a > b || (a == b && On(number)) }

// AtMost is a <= b, or a < b if mutated.
func AtMost[T cmp.Ordered](number int, a, b T) bool { return a < b || (a == b && !On(number)) }

// AtLeast is a >= b, or a > b if mutated.
func AtLeast[T cmp.Ordered](number int, a, b T) bool { return a > b || (a == b && !On(number)) }

// Equal is a == b, or a >= b if mutated.
func Equal[T cmp.Ordered](number int, a, b T) bool { return a == b || (a > b && On(number)) }

// Unequal is a != b, or a > b if mutated.
func Unequal[T cmp.Ordered](number int, a, b T) bool { return a > b || (a < b && !On(number)) }

// Min returns the smallest of its values, or the largest if the mutation with the given number is switched on.
func Min[T cmp.Ordered](number int, first T, others ...T) T {
	least, greatest := extremes(first, others)
	if least != greatest && On(number) {
		return greatest
	}
	return least
}

// Max returns the largest of its values, or the smallest if the mutation with the given number is switched on.
func Max[T cmp.Ordered](number int, first T, others ...T) T {
	least, greatest := extremes(first, others)
	if least != greatest && On(number) {
		return least
	}
	return greatest
}

func extremes[T cmp.Ordered](first T, others []T) (least, greatest T) {
	least = first
	greatest = first
	for _, other := range others {
		least = min(least, other)
		greatest = max(greatest, other)
	}
	return least, greatest
}
