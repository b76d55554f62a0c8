package faults

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/incidents"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

func TestOutageIsDeniedUnlessAnIncidentAffectsClientsAtTheSameTime(t *testing.T) {
	zero, noticed := time.Unix(1000, 0), []noticedOutage{{from: 10 * time.Second, to: 12 * time.Second}}
	for _, c := range []struct {
		start  time.Duration
		effect incidents.Effect
		want   int
	}{
		{11 * time.Second, incidents.SlowWrites, 0},
		{11 * time.Second, incidents.NoEffect, 1},
		{8 * time.Second, incidents.NoWrites, 1},
		{13 * time.Second, incidents.NoWrites, 1},
	} {
		found := []*incidents.Incident{{Start: zero.Add(c.start), Seconds: 1, Effect: c.effect}}
		if got := denied(noticed, found, zero); len(got) != c.want {
			t.Errorf("%s at %v: got the denials %q, want %d", c.effect, c.start, got, c.want)
		}
	}
}

func TestACauseOrAServerForWhichNoFaultAccountsIsWrongAndAnOmittedCauseIsMissed(t *testing.T) {
	one, two, three := []uint32{1}, []uint32{2}, []uint32{3}
	for _, c := range []struct {
		injected plan.Kind // The fault hits server 1.
		said     incidents.Fault
		want     string
	}{
		{plan.Pause, incidents.Fault{Cause: incidents.Pause, Servers: one}, result.Right},
		{plan.Pause, incidents.Fault{Cause: incidents.Pause, Servers: []uint32{1, 2}}, result.Wrong},
		{plan.Pause, incidents.Fault{Cause: incidents.Partition, Servers: one}, result.Wrong},
		{plan.Pause, incidents.Fault{Cause: incidents.PortClosed, Servers: one}, result.Wrong},
		{plan.Pause, incidents.Fault{Cause: incidents.Unknown, Servers: one}, result.Incomplete},
		{plan.Pause, incidents.Fault{Cause: incidents.Unknown, Servers: two}, result.Wrong},
		{plan.Restart, incidents.Fault{Cause: incidents.PortClosed, Servers: one}, result.Incomplete},
		{plan.Restart, incidents.Fault{Cause: incidents.Crash, Servers: one}, result.Wrong},
		{plan.CutLinks, incidents.Fault{Cause: incidents.Partition, Servers: two}, result.Wrong},
		{plan.CutLinks, incidents.Fault{Cause: incidents.Partition, Servers: two, Peers: one}, result.Right},
		{plan.CutLinks, incidents.Fault{Cause: incidents.Partition, Servers: two, Peers: three}, result.Wrong},
	} {
		injected := []result.Injection{{Kind: string(c.injected), Hosts: []string{"a"}}}
		d := grade(injected, []*incidents.Incident{{Faults: []incidents.Fault{c.said}}}, []string{"a", "b", "c"})
		if got := d.Grade(); got != c.want {
			t.Errorf("%+v for %s: got %s, want %s", c.said, c.injected, got, c.want)
		}
	}
}
