package locked

import (
	"maps"
	"syscall"
	"testing"
	"time"
)

func TestASignalIsPassedOnToTheProcessesThatNeedIt(t *testing.T) {
	for u, want := range map[update]delivery{
		{Signal: syscall.SIGTERM}:                    {syscall.SIGTERM, allProcesses},
		{Signal: syscall.SIGINT}:                     {syscall.SIGINT, allProcesses},
		{Signal: syscall.SIGQUIT}:                    {syscall.SIGQUIT, allProcesses},
		{Signal: syscall.SIGHUP}:                     {syscall.SIGHUP, firstProcess},
		{Signal: syscall.SIGTERM, SentToGroup: true}: {syscall.SIGTERM, otherGroups},
		{Signal: syscall.SIGINT, SentToGroup: true}:  {},
		{Signal: syscall.SIGHUP, SentToGroup: true}:  {},
	} {
		if got := newPolicy(time.Second, time.Minute).apply(u, 0); got != want {
			t.Errorf("%+v: got %v, want %v", u, got, want)
		}
	}
}

func TestAJobGetsItsGraceAndIsKilledBeforeItsKeyCanExpire(t *testing.T) {
	type events = map[int]func(*policy, instant) // by the second
	type signals = map[int]syscall.Signal
	const term, kill = syscall.SIGTERM, syscall.SIGKILL
	on := func(u update) func(*policy, instant) { return func(p *policy, at instant) { p.apply(u, at) } }
	lost, renewed := on(update{Lost: true}), on(update{TrustedUntil: 50 * time.Second})
	terminated, ended := on(update{Signal: term}), (*policy).firstEnded
	for name, c := range map[string]struct {
		pausedUntil int
		events      events
		want        signals
	}{
		"silent holder":            {want: signals{30: term, 40: kill}},
		"renewed":                  {events: events{20: renewed}, want: signals{50: term, 60: kill}},
		"renewed too late":         {events: events{31: renewed}, want: signals{30: term, 40: kill}},
		"lost":                     {events: events{5: lost}, want: signals{5: term, 15: kill}},
		"first ends":               {events: events{5: ended}, want: signals{6: term, 16: kill}},
		"first ends in the grace":  {events: events{5: lost, 9: ended}, want: signals{5: term, 15: kill}},
		"lost in the grace":        {events: events{5: ended, 9: lost}, want: signals{6: term, 16: kill}},
		"first ends after SIGTERM": {events: events{1: terminated, 15: ended}, want: signals{25: kill}},
		"paused into the grace":    {pausedUntil: 35, want: signals{35: term, 40: kill}},
		"paused beyond the grace":  {pausedUntil: 45, want: signals{45: kill}},
	} {
		p, got := newPolicy(10*time.Second, 30*time.Second), signals{}
		var d delivery
		var next instant
		for second := c.pausedUntil; second < 100 && d.signal != kill; second++ {
			at := instant(second) * time.Second
			if event := c.events[second]; event != nil {
				event(p, at)
			} else if at < next {
				continue
			}
			if d, next = p.due(at); d.signal != 0 {
				got[second] = d.signal
			}
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
