package locked

import (
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"
)

func TestASignalIsPassedOnToTheProcessesThatNeedIt(t *testing.T) {
	const term, interrupt, hangUp = syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP
	all, first, otherGroups := delivery{}, delivery{onlyFirst: true}, delivery{skipsCallerGroup: true}
	for a, want := range map[arrival]delivery{
		{signal: term}:                        all,
		{signal: interrupt}:                   all,
		{signal: syscall.SIGQUIT}:             all,
		{signal: hangUp, atTerminal: true}:    first,
		{signal: term, witness: witnessHit}:   all,
		{signal: hangUp, witness: witnessHit}: first,
		{signal: term, hitSupervisor: true}:   all,

		{signal: term, witness: witnessHit, atTerminal: true}:      otherGroups,
		{signal: interrupt, witness: witnessHit, atTerminal: true}: otherGroups,
		{signal: hangUp, witness: witnessHit, atTerminal: true}:    otherGroups,
		{signal: interrupt, witness: noWitness, atTerminal: true}:  otherGroups,
		{signal: term, witness: noWitness, atTerminal: true}:       all,
		{signal: term, witness: witnessHit, hitSupervisor: true}:   {skipsUnit: true},
		{signal: term, witness: noWitness, hitSupervisor: true}:    all,
		{signal: hangUp, isHangUp: true, atTerminal: true}:         all,
	} {
		want.signal, want.isPassedOn = a.signal, true
		if got := a.delivery(); got != want {
			t.Errorf("%+v: got %+v, want %+v", a, got, want)
		}
	}
}

func TestOnlyASignalFromOutsideIsLeftToRelays(t *testing.T) {
	const callerGroup = 5
	job := []process{
		{id: 10, group: callerGroup},
		{id: 20, parent: 10, group: 20, relaysToGroup: true},
		{id: 21, parent: 20, group: 20, hasLeftUnit: true},
		{id: 30, parent: 10, group: 30, name: supervisorName},
		{id: 31, parent: 30, group: callerGroup},
		{id: 32, parent: 31, group: 32},
	}
	for d, want := range map[delivery][]int{
		{}:                 {10, -20, -30, 31, -32},
		{isPassedOn: true}: {10, 20, 31},
		{isPassedOn: true, skipsCallerGroup: true}: {20},
		{isPassedOn: true, skipsUnit: true}:        {21},
	} {
		if got := d.targets(job, callerGroup); !slices.Equal(got, want) {
			t.Errorf("%+v: got %v, want %v", d, got, want)
		}
	}
}

func TestProcessesAreLeftRunningOnlyIfTheUserAsks(t *testing.T) {
	const endSecond, neverLeaves = 5, 60
	term := update{Signal: syscall.SIGTERM}
	for name, c := range map[string]struct {
		keeps, bySignal bool
		updates         map[int]update // by the second
		want            int
	}{
		"by default":            {want: neverLeaves},
		"kept":                  {keeps: true, want: 6},
		"kept after a reload":   {keeps: true, updates: map[int]update{1: {Signal: syscall.SIGHUP}}, want: 6},
		"kept, but interrupted": {keeps: true, updates: map[int]update{1: {Signal: syscall.SIGINT}}, want: neverLeaves},
		"kept, but crashed":     {keeps: true, bySignal: true, want: neverLeaves},
		"kept, but lost":        {keeps: true, updates: map[int]update{5: {Lost: true}}, want: neverLeaves},
		"signal with the end":   {updates: map[int]update{5: term}, want: neverLeaves},
		"signal in the grace":   {updates: map[int]update{8: term}, want: neverLeaves},
		"signal in the wait":    {updates: map[int]update{30: term}, want: 30},
	} {
		p := newPolicy(job{Grace: 10 * time.Second, TrustedUntil: time.Hour, KeepsDaemons: c.keeps})
		got := 0
		for ; got < neverLeaves; got++ {
			at := instant(got) * time.Second
			if got == endSecond {
				p.firstEnded(at, c.bySignal)
			}
			if u, is := c.updates[got]; is {
				p.apply(u, at)
			}
			if p.due(at).leaves {
				break
			}
		}
		if got != c.want {
			t.Errorf("%s: got the end of the supervision at second %d, want %d", name, got, c.want)
		}
	}
}

func TestAJobGetsItsGraceAndIsKilledBeforeItsKeyCanExpire(t *testing.T) {
	type events = map[int]func(*policy, instant) // by the second
	type signals = map[int]syscall.Signal
	const term, kill = syscall.SIGTERM, syscall.SIGKILL
	on := func(u update) func(*policy, instant) { return func(p *policy, at instant) { p.apply(u, at) } }
	lost, renewed := on(update{Lost: true}), on(update{TrustedUntil: 50 * time.Second})
	terminated, ended := on(update{Signal: term}), func(p *policy, at instant) { p.firstEnded(at, false) }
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
		"SIGTERM is reported late": {events: events{5: ended, 6: terminated}, want: signals{16: kill}},
		"paused into the grace":    {pausedUntil: 35, want: signals{35: term, 40: kill}},
		"paused beyond the grace":  {pausedUntil: 45, want: signals{45: kill}},
	} {
		p, got := newPolicy(job{Grace: 10 * time.Second, TrustedUntil: 30 * time.Second}), signals{}
		var d step
		for second := c.pausedUntil; second < 100 && d.signal != kill; second++ {
			at := instant(second) * time.Second
			if event := c.events[second]; event != nil {
				event(p, at)
			} else if at < d.next {
				continue
			}
			d = p.due(at)
			if d.signal != 0 {
				got[second] = d.signal
			}
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
