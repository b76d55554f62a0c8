package server

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

// choiceOfServer2 returns the entry with which 0.11.0 chose the state of server 2, which was a text.
func choiceOfServer2(t *testing.T, text string) raft.Entry {
	t.Helper()
	const kind, version = 5, 1
	state, unsaved := firststate.Measure(hosting.Describe(&fixtures.Letters{Text: text}).Program.Save)
	head, err := binary.Append([]byte{kind}, binary.LittleEndian, []uint32{2, 1, version})
	mustSucceed(t, unsaved, err)
	return raft.Entry{Data: slices.Concat(head, make([]byte, 16), state.Sum[:], make([]byte, 11))}
}

func TestAnEarlierReleasesLogStopsOnlyAServerThatMayLackTheInitialState(t *testing.T) {
	for name, c := range map[string]struct {
		entries []raft.Entry
		want    string
	}{
		"no command":                {nil, "an earlier release has begun to create this cluster"},
		"a command":                 {[]raft.Entry{commandEntry(" new")}, "it holds old new"},
		"a choice of another state": {[]raft.Entry{choiceOfServer2(t, "other")}, "has never received the cluster's initial state"},
		"a choice of its own state": {[]raft.Entry{choiceOfServer2(t, "old"), commandEntry(" new")}, "it holds old new"},
	} {
		fixtures.RunInVirtualTime(t, func(t *testing.T) {
			// With a learner, the server is not its cluster's only member, and yet is elected without a peer.
			b, machine := buildStore(t, membersOf("vl")), &fixtures.Letters{Text: "old"}
			for _, entry := range c.entries {
				b.add(entry)
			}
			b.close()
			b.settings.Address, b.settings.Storage.SegmentBytes = memhosts.PeerAddress(1), builtSegmentBytes
			b.settings.Logger = fixtures.NewTimeline(t).Logger()
			s, err := New(b.settings, machine)
			mustSucceed(t, err)
			time.Sleep(time.Minute)
			stop := s.Close(t.Context())
			got := fmt.Sprint(stop)
			if stop == nil {
				got = "it holds " + machine.Text
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
