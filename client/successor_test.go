package client

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
)

func TestOnlyANewlyRestoredClusterContinuesThePast(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(offset time.Duration) uint64 { return uint64(now.Add(offset).UnixMicro()) }
	for name, c := range map[string]struct {
		past           past
		revision, last uint64
		want           bool
	}{
		"restored":                                  {past{5, now}, at(time.Minute), at(time.Minute), true},
		"restored with a custom state machine":      {past{0, now}, 0, at(time.Minute), true},
		"restored by a clock in another time zone":  {past{5, now}, at(-14 * time.Hour), at(-14 * time.Hour), true},
		"restored again":                            {past{at(-time.Hour), now}, at(time.Minute), at(time.Minute), true},
		"restored, and the client has no clock":     {past{0, time.Unix(0, 0)}, at(0), at(0), true},
		"bootstrapped":                              {past{5, now}, 0, 3, false},
		"bootstrapped, and far ahead":               {past{5, now}, 1e9, 2e9, false},
		"bootstrapped, and the client has no clock": {past{0, time.Unix(0, 0)}, 9, 12, false},
		"restored last week":                        {past{5, now}, at(-168 * time.Hour), at(-168 * time.Hour), false},
		"restored just before the client's cluster": {past{at(-time.Hour), now}, at(-2 * time.Hour), at(-2 * time.Hour), false},
		"only its log is above what was seen":       {past{at(0), now}, at(0), at(time.Second), false},
	} {
		if got := c.past.isContinuedBy(&api.StatusResponse{Revision: c.revision, Last: c.last}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
