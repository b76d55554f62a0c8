package service

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAForwardedRequestEndsWhenAnotherServerLeads(t *testing.T) {
	const begun, other = "10.0.0.1:7400", "10.0.0.2:7400"
	for name, c := range map[string]struct {
		leaders []string // one after the other, for a minute each
		ends    time.Duration
	}{
		"the leader stays":                      {[]string{begun, begun}, 0},
		"no other one is known":                 {[]string{begun, "", ""}, 0},
		"another one leads":                     {[]string{begun, other}, time.Minute},
		"another one leads after an election":   {[]string{begun, "", other}, 2 * time.Minute},
		"this server learns late that it leads": {[]string{"", begun, other}, 2 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			passed, end := untilReplaced(t.Context(), begun, func(context.Context) string {
				return c.leaders[min(int(time.Since(began)/time.Minute), len(c.leaders)-1)]
			})
			defer end()
			select {
			case <-passed.Done():
				if late := time.Since(began) - c.ends; c.ends == 0 || late < formerLeaderTimeout || late > formerLeaderTimeout+2*leaderCheckInterval {
					t.Errorf("%s: it ended after %v: %v", name, time.Since(began), context.Cause(passed))
				}
			case <-time.After(time.Hour):
				if c.ends != 0 {
					t.Errorf("%s: it never ended", name)
				}
			}
		})
	}
}
