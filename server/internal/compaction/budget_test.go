package compaction

import "testing"

func TestASnapshotMayContinueOnlyWhileItsReserveStaysFree(t *testing.T) {
	const mebibyte, last = 1 << 20, 1 << 10
	for name, test := range map[string]struct {
		budget Budget
		free   uint64
		want   bool
	}{
		"a state in memory just fits":         {Budget{Bytes: mebibyte, FreeAtStart: mebibyte + 16<<10}, 17 << 10, true},
		"its last bytes are still on the way": {Budget{Bytes: mebibyte, FreeAtStart: mebibyte + 16<<10 - 1}, mebibyte, false},
		"others have used the space":          {Budget{Bytes: mebibyte, FreeAtStart: 1 << 30}, 17<<10 - 1, false},
		"a database just fits":                {Budget{8 * mebibyte, 10 * mebibyte, true}, 2*mebibyte + last, true},
		"a database does not":                 {Budget{8 * mebibyte, 10*mebibyte - 1, true}, 1 << 30, false},
		"the reserve of a huge database":      {Budget{1 << 40, 1<<40 + 257*mebibyte, true}, 1 << 30, true},
	} {
		if got := test.budget.Allows(last, test.free); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
