package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

func TestACopyMustRepeatItsHandshakeIfTheOriginalHasAcknowledgedSomething(t *testing.T) {
	t.Parallel()
	for name, acknowledge := range map[string]func(*peerDirectory){
		"an entry": func(p *peerDirectory) { p.acknowledge(11) },
		"a term":   func(p *peerDirectory) { p.observeTerm(&raft.Message{Kind: raft.VoteReply, Term: 3}) },
	} {
		h := directoryHistory{peers: map[raft.Member]*peerDirectory{}}
		peer := h.peer(raft.Member{ID: 2, Incarnation: 7})
		connect := func(generation oldcopy.Generation, meanwhile func(*peerDirectory)) (*handshake, error) {
			from := &handshake{directory: peer, reportedRecord: h.recordOf(peer), info: peerInfo{generation: generation}}
			meanwhile(peer)
			_, err := h.acceptHandshake(from)
			return from, err
		}
		nothing := func(*peerDirectory) {}
		original, err := connect(oldcopy.Generation{BootID: 1, Count: 5}, nothing)
		if err != nil || original.senderRestarted() {
			t.Fatalf("the original is refused: %v", err)
		}
		if _, err := connect(oldcopy.Generation{BootID: 2, Count: 6}, acknowledge); !errors.Is(err, errRestartedSince) || original.senderRestarted() {
			t.Errorf("%s that the original has acknowledged is unknown to its copy, which is heard: %v", name, err)
		}
		if _, err := connect(oldcopy.Generation{BootID: 2, Count: 6}, nothing); err != nil || !original.senderRestarted() {
			t.Errorf("a copy that was told of %s is refused: %v", name, err)
		}
	}
}

// A historyOnDisk is the directoryHistory of server 1 of three.
type historyOnDisk struct {
	directoryHistory
	*timeline
	path string
}

// openHistory opens a directory whose file has a text, or none.
func openHistory(t *testing.T, text string) *historyOnDisk {
	t.Helper()
	directory, path := openEmptyDirectory(t)
	if text != "" {
		mustSucceed(t, os.WriteFile(filepath.Join(path, datadir.History), []byte(text), 0o600))
	}
	h := &historyOnDisk{timeline: newTimeline(t), path: path}
	h.open(directory, &Config{Directory: path, Logger: h.timeline.logger()}, &identityOfServer1, membersOf("vvv"))
	return h
}

func (h *historyOnDisk) expectStored(want string) {
	h.t.Helper()
	if got, err := new(directoryHistoryFile).read(directoryAt(h.path)); err != nil || string(got) != want {
		h.t.Errorf("stored %s, %v; want %s", got, err, want)
	}
}

const historyOfServer1 = `{"cluster":7,"id":1,"incarnation":1,`

func TestAHistoryIsStoredAsItWasReadWithoutFormerMembers(t *testing.T) {
	const kept = historyOfServer1 + `"count":9,"runs":[{"number":5,"from":1},{"number":6,"from":4}],"refused":"why",` +
		`"peers":[{"id":2,"incarnation":1,"run":21,"count":22,"term":23,"index":24},{"id":3,"incarnation":1}`
	h := openHistory(t, kept+`,{"id":4,"incarnation":1}]}`)
	mustSucceed(t, h.save())
	h.expectStored(kept + "]}")
	h.expectLogged("with an intact file")
	peer := h.peer(firstIncarnation(2))
	generation := oldcopy.Generation{BootID: 21, Count: 22}
	if got := h.recordOf(peer); got != (oldcopy.PeerRecord{Generation: generation, Term: 23, Index: 24}) {
		t.Errorf("server 2 is remembered as %+v", got)
	}
	if (&handshake{directory: peer, info: peerInfo{generation: generation}}).senderRestarted() {
		t.Error("the remembered boot of server 2 counts as superseded")
	}
	for id := raft.ID(40); id > 3; id-- {
		h.peer(raft.Member{ID: 4 + id/2, Incarnation: uint32(id % 2)})
	}
	peers := h.stored(&h.own).Peers
	if !slices.IsSortedFunc(peers, func(a, b storedPeer) int { return 2*(int(a.ID)-int(b.ID)) + int(a.Incarnation) - int(b.Incarnation) }) {
		t.Errorf("the peers are stored in the order %+v, so an unchanged history would be written again", peers)
	}
}

func TestARefusalIsStoredAtOnce(t *testing.T) {
	h := openHistory(t, "")
	h.refuse("why")
	h.expectStored(historyOfServer1 + `"count":0,"runs":null,"refused":"why"}`)
}

func TestAMissingDamagedOrForeignHistoryCountsAsEmpty(t *testing.T) {
	for text, logged := range map[string][]string{
		"": nil,
		`{"cluster":7,"id":1,"incarnation":2,"count":9,"refused":"why"}`: nil,
		historyOfServer1 + `"count":9,"refused":1}`:                      {`WARN msg="the history of this directory can't be read" file=history.json error=`},
	} {
		h := openHistory(t, text)
		h.expectLogged(text, logged...)
		mustSucceed(t, h.save())
		h.expectStored(historyOfServer1 + `"count":0,"runs":null}`)
	}
}

func TestEachStartAddsOneBootAndTheOldestAreForgotten(t *testing.T) {
	var boots []string
	for number := 1; number <= maxBoots+1; number++ {
		boots = append(boots, fmt.Sprintf(`{"number":%d,"from":%[1]d}`, number))
	}
	h := openHistory(t, historyOfServer1+`"count":300,"runs":[`+strings.Join(boots, ",")+"]}")
	mustSucceed(t, h.advance(), h.advance())
	now := h.generation()
	h.expectStored(historyOfServer1 + `"count":302,"runs":[` + strings.Join(boots[2:], ",") + fmt.Sprintf(`,{"number":%d,"from":301}]}`, now.BootID))
	if now.Count != 302 {
		t.Errorf("the generation is %+v", now)
	}
}

func TestAHistoryThatCanNotBeWrittenKeepsItsGenerationAndIsLoggedOnce(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		h := openHistory(t, "")
		for range 2 {
			mustSucceed(t, h.advance(), os.Remove(filepath.Join(h.path, datadir.History)))
			before, allow := h.generation(), refuseNewHistoryFile(t, h.path)
			mustSucceed(t, h.save()) // nothing has changed, so nothing is written
			for range 2 {
				if err := h.advance(); !strings.HasPrefix(fmt.Sprint(err), "history.json can't be written: ") || h.generation() != before {
					t.Errorf("the generation is %+v after %+v: %v", h.generation(), before, err)
				}
			}
			h.expectLogged("after two failures", `WARN msg="the history of this directory can't be written" file=history.json error=`)
			allow()
		}
	})
}

func TestAHandshakeIsRefusedOnlyIfAnotherBootWasHeardMeanwhile(t *testing.T) {
	remembered := oldcopy.PeerRecord{Generation: oldcopy.Generation{BootID: 1, Count: 5}, Term: 3, Index: 10}
	for name, c := range map[string]struct {
		generation oldcopy.Generation
		told       oldcopy.PeerRecord
		later      bool
		err        error
		index      raft.Index
	}{
		"the same boot":           {generation: oldcopy.Generation{BootID: 1, Count: 5}, index: 12},
		"a program without boots": {index: 12},
		"a later boot":            {generation: oldcopy.Generation{BootID: 2, Count: 6}, told: remembered, later: true, index: 12},
		"an earlier boot":         {generation: oldcopy.Generation{BootID: 2, Count: 4}, told: remembered, err: errRestartedSince, index: 10},
	} {
		h, peer := new(directoryHistory), &peerDirectory{generation: remembered.Generation}
		peer.observeTerm(&raft.Message{Kind: raft.Heartbeat, Term: 3})
		peer.acknowledge(10)
		later, err := h.acceptHandshake(&handshake{directory: peer, reportedRecord: c.told, info: peerInfo{generation: c.generation, index: 12}})
		peer.acknowledge(9)
		if index := h.recordOf(peer).Index; later != c.later || !errors.Is(err, c.err) || index != c.index {
			t.Errorf("%s: later: %t, %v; entry %d is remembered", name, later, err, index)
		}
	}
}

func TestTheHistoryIsUsedByTwoGoroutinesAtOnce(t *testing.T) {
	const rounds = 4
	h := openHistory(t, "")
	peer := h.peer(firstIncarnation(2))
	advance, refuse := func() { h.advance() }, func() { h.refuse("why") }
	update := func() { h.updatePeer(peer, &peerInfo{generation: oldcopy.Generation{BootID: 1, Count: 1}}) }
	for _, pair := range [][2]func(){
		{func() { h.generation() }, advance},
		{func() { h.older(oldcopy.PeerRecord{Generation: oldcopy.Generation{BootID: 1}}, 0, 0) }, advance},
		{func() { h.recordOf(peer) }, update},
		{func() { h.peer(firstIncarnation(3)) }, advance},
		{advance, func() { h.save() }},
		{refuse, refuse},
	} {
		for round := range 2 * rounds { // the race detector sees a missing lock only in some orders
			var other sync.WaitGroup
			other.Go(pair[round%2])
			pair[1-round%2]()
			other.Wait()
		}
	}
	if stored, err := new(directoryHistoryFile).load(directoryAt(h.path)); err != nil || stored.Count != 8*rounds || len(stored.Boots) != 1 || stored.Refused != "why" {
		t.Errorf("stored %+v, %v", stored, err)
	}
}
