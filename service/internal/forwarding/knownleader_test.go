package forwarding

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

func TestAForwardedRequestEndsWhenAnotherServerHasLedForItsGrace(t *testing.T) {
	const never = time.Hour
	for name, row := range map[string]struct {
		leaders     []string // one after the other, for a second each; the last one stays
		grace, want time.Duration
	}{
		"the leader stays":        {[]string{"old", "old"}, 0, never},
		"no other one is known":   {[]string{"old", ""}, 0, never},
		"another one leads":       {[]string{"old", "", "new"}, 0, 2 * time.Second},
		"the old one may answer":  {[]string{"old", "new"}, time.Minute, 61 * time.Second},
		"the old one leads again": {[]string{"new", "old"}, time.Minute, never},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			begun := time.Now()
			ctx, end := whileLeading(t.Context(), func() (hosting.Leader, <-chan struct{}) {
				at, changed := int(time.Since(begun)/time.Second), make(chan struct{})
				if at < len(row.leaders)-1 {
					time.AfterFunc(time.Second, func() { close(changed) })
				}
				return hosting.Leader{Address: row.leaders[at]}, changed
			}, "old", row.grace)
			defer end()
			if _ = poll.Pause(ctx, never); time.Since(begun) != row.want {
				t.Errorf("%s: got an end after %v, want %v", name, time.Since(begun), row.want)
			}
		})
	}
}
