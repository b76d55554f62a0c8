package incidents

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
)

// A Timeline is a stretch of the history, as internal/viewer/page/timeline.js draws it. Times are in Unix milliseconds.
type Timeline struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Writes and Slowest divide the time into equal parts, and have one value for each part. Writes is in log entries
	// per second, of which a client's write may take several, such as one that opens its session.
	Writes  []float32 `json:"writes"`
	Slowest []int64   `json:"slowest"`
	Lanes   []Lane    `json:"lanes"`
	// Unknown is when the writes are not known, because only the leader counts them and its summaries are missing.
	Unknown [][2]int64 `json:"unknown,omitempty"`
}

// A Lane says when a server was in which states.
type Lane struct {
	Server uint32                `json:"server"`
	States map[string][][2]int64 `json:"states"`
}

const timelineParts = 240

// Timeline returns the timeline between two times. As for [History.Incidents], a zero time sets no limit.
func (h *History) Timeline(since, until time.Time) *Timeline {
	window := h.windowOf(since, until)
	window.to = max(window.to, window.from+timelineParts)
	t := &Timeline{
		From: window.from, To: window.to, Lanes: []Lane{},
		Writes: make([]float32, timelineParts), Slowest: make([]int64, timelineParts),
	}
	for _, s := range h.servers {
		t.addWrites(s, h.outages)
		states := map[string]spans{"runs": s.recorded, "leaderless": s.follows[0], "leads": s.leads}
		for _, f := range h.faults {
			if (f.server == s || f.isEitherEnd && slices.Contains(f.peers, s.id)) && f.overlaps(window) {
				states[string(f.cause)] = append(states[string(f.cause)], f.span)
			}
		}
		for cause := range phrases {
			states[string(cause)] = join(0, states[string(cause)])
		}
		lane := Lane{Server: s.id, States: map[string][][2]int64{}}
		for name, set := range states {
			for _, one := range join(window.length()/(4*timelineParts), set.within(window)) {
				lane.States[name] = append(lane.States[name], [2]int64{one.from, one.to})
			}
		}
		t.Lanes = append(t.Lanes, lane)
	}
	for _, one := range h.uncounted().within(window) {
		t.Unknown = append(t.Unknown, [2]int64{one.from, one.to})
	}
	return t
}

// uncounted returns the times at which there may have been writes that no summary counts.
func (h *History) uncounted() (unknown spans) {
	unrecorded := spans{h.whole}
	for _, s := range h.servers {
		unknown, unrecorded = join(0, unknown, s.leads.minus(s.recorded)), unrecorded.minus(s.recorded)
	}
	return join(0, unknown, unrecorded).minus(h.outages).atLeast(2 * blur)
}

// addWrites spreads the writes of each period over the time in which there could be any.
func (t *Timeline) addWrites(s *server, outages spans) {
	window := span{t.From, t.To}
	for _, p := range s.during(window) {
		busy := spans{p.span()}.minus(outages.touching(p.span()))
		for i := max(0, (p.span().from-t.From)*timelineParts/window.length()); i < timelineParts && p.Writes > 0; i++ {
			part := span{t.From + i*window.length()/timelineParts, t.From + (i+1)*window.length()/timelineParts}
			if part.from > p.span().to {
				break
			}
			if share := busy.within(part).length(); share > 0 {
				t.Writes[i] += float32(p.Writes) * float32(share) / float32(busy.length()) * second / float32(part.length())
				t.Slowest[i] = max(t.Slowest[i], p.Slowest)
			}
		}
	}
}

// A Journal identifies a journal file that summaries refer to.
type Journal struct {
	Run    uint32
	Number uint64
	Zero   time.Time // Zero is the time of day at which the journal's clock read zero.
}

// Journals returns the journals that hold the steps between two times. Each server's journals are in order.
func (h *History) Journals(from, to time.Time) (all []Journal) {
	for _, s := range h.servers {
		for _, p := range s.during(span{from.UnixMilli(), to.UnixMilli()}) {
			for offset := range min(p.Journals[1]-p.Journals[0], recording.FilesMax) + 1 {
				one := Journal{p.Run, p.Journals[0] + offset, time.UnixMilli(p.zero)}
				if last := len(all) - 1; last < 0 || all[last].Run != one.Run || all[last].Number != one.Number {
					all = append(all, one)
				}
			}
		}
	}
	return all
}
