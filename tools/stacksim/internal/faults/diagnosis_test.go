package faults

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/incidents"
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
