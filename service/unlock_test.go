package service

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
)

func TestALockIsFreedEvenWithAContextThatHasEnded(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		through := goClientOf(c)
		lock, err := through.Lock(c.Ctx, "a", nil, time.Hour)
		mustSucceed(c, err)
		mustSucceed(c, lock.Unlock(lock.Context()))
		if _, held, err := through.Get(c.Ctx, "a", client.Linearizable); held || err != nil {
			c.Errorf("got held = %v and %v, want a free lock", held, err)
		}
	})
}
