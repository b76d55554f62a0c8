package peers

import (
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestAPeerLearnsTheProcessThatIsLinkedUnderItsID(t *testing.T) {
	d := CloneDetector{Process: 9}
	var links sync.WaitGroup
	links.Go(func() { d.Set(2, 20) })
	links.Go(func() { d.Set(3, 30) })
	links.Go(func() { d.encodeFor(2) })
	links.Wait()
	d.Set(3, 0)
	for peer, want := range map[raft.ID]uint64{2: 20, 3: 0, 4: 0} {
		if own, linked := decodeProcesses([]byte(d.encodeFor(peer))); own != 9 || linked != want {
			t.Errorf("server %d learns of the processes %d and %d", peer, own, linked)
		}
	}
	if own, linked := decodeProcesses([]byte(d.encodeFor(2))[:15]); own != 0 || linked != 0 {
		t.Errorf("a short reply names the processes %d and %d", own, linked)
	}
}
