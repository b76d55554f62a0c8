package handover

import (
	"cmp"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// The election timeout is a second, so an attempt takes 1.2 seconds. Voters are numbered from 1, and have the goal unless a
// case gives their match index.
func TestTheChoiceOfASuccessor(t *testing.T) {
	const second = time.Second
	fit, full, unusable := Voter{}, Voter{Condition: peers.Full}, Voter{Condition: peers.Unusable}
	slow, dead := Voter{Lag: 4 * second}, Voter{Silence: time.Hour}
	for name, c := range map[string]struct {
		why      Reason
		own      peers.Condition
		voters   []Voter
		since    time.Duration
		want     raft.ID
		obstacle Obstacle
		hopeless bool
	}{
		"the first of equal voters wins":     {voters: []Voter{fit, fit}, want: 1},
		"the longer log wins":                {voters: []Voter{fit, {Match: 11}}, want: 2},
		"the faster disk wins":               {voters: []Voter{{Lag: second, Match: 11}, fit}, want: 2},
		"the best condition wins":            {why: CannotServe, voters: []Voter{unusable, full, slow}, want: 3},
		"reads are better than nothing":      {why: CannotServe, voters: []Voter{unusable, dead, full}, want: 3},
		"nobody can serve":                   {why: CannotServe, voters: []Voter{unusable}, want: 1, obstacle: Unusable, hopeless: true},
		"full logs don't circle":             {why: CannotWrite, own: peers.Full, voters: []Voter{full}, want: 1, obstacle: Full, hopeless: true},
		"an operator gets no worse leader":   {voters: []Voter{full}, want: 1, obstacle: Full, hopeless: true},
		"an operator may swap full voters":   {own: peers.Full, voters: []Voter{full}, want: 1},
		"a dead voter is not asked":          {voters: []Voter{dead}, want: 1, obstacle: Silent, hopeless: true},
		"a voter that is behind is awaited":  {voters: []Voter{{Match: 9}}, want: 1, obstacle: Behind},
		"so is a voter that lags too much":   {voters: []Voter{{Lag: 11 * second}}, want: 1, obstacle: Behind},
		"unless it has the whole log":        {voters: []Voter{{Lag: 11 * second, Match: 12}}, want: 1},
		"a short pause beats a slow disk":    {voters: []Voter{slow, {Silence: 3 * second}}, want: 2, obstacle: Silent},
		"a long pause does not":              {voters: []Voter{slow, {Silence: 5 * second}}, want: 1},
		"a voter that has failed comes last": {voters: []Voter{{Attempts: 1}, fit}, want: 2},
		"but before a voter that hangs":      {why: CannotServe, voters: []Voter{{Match: 9, Lag: 20 * second}, {Attempts: 99}}, want: 2},
		"attempts don't overlap":             {voters: []Voter{fit}, since: 1199 * time.Millisecond, want: 1, obstacle: Pausing},
		"a leader in trouble keeps asking":   {why: CannotWrite, voters: []Voter{{Attempts: 99}}, since: 10 * second, want: 1},
		"a healthy leader backs off":         {voters: []Voter{{Attempts: 9}}, since: 10 * time.Minute, want: 1, obstacle: Pausing},
		"and does so longer for a slow disk": {voters: []Voter{{Attempts: 1, Lag: second}}, since: 5 * second, want: 1, obstacle: Pausing},
	} {
		facts := Facts{
			Reason: c.why, Own: c.own, Goal: 10, Last: 12, SinceAttempt: cmp.Or(c.since, time.Hour),
			ElectionTimeout: second, Heartbeat: second / 5,
		}
		for i, v := range c.voters {
			v.ID, v.Match = raft.ID(i+1), cmp.Or(v.Match, facts.Goal)
			facts.Voters = append(facts.Voters, v)
		}
		if got, obstacle := facts.Choose(); got.ID != c.want || obstacle != c.obstacle || facts.HasHope() == c.hopeless {
			t.Errorf("%s: got voter %d, %q and hope: %t, want %d, %q and %t",
				name, got.ID, obstacle, facts.HasHope(), c.want, c.obstacle, !c.hopeless)
		}
	}
}
