package operator

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
)

func TestAFollowerThatLagsDoesNotMakeAMemberGiveUpItsDirectory(t *testing.T) {
	own := &raft.Identity{Cluster: 7, Self: raft.Member{ID: 2, Incarnation: 9}}
	for _, c := range []struct {
		asked    uint32
		last     uint64
		replaced bool
	}{{3, 99, false}, {3, 100, true}, {1, 99, true}} {
		answer := &api.StatusResponse{Cluster: 7, Id: c.asked, Leader: 1, Last: c.last, Members: []*api.Member{{Id: 1}, {Id: 2, Incarnation: 8}, {Id: 3}}}
		if _, err := leaderIfNotMember(own, 100, answer); err == nil || strings.Contains(err.Error(), "was replaced") != c.replaced {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
