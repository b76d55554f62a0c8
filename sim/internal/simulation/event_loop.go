package simulation

import (
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// Until processes events up to the given virtual time, or until the run fails.
func (s *Simulation) Until(time uint64) {
	for s.Failure == nil && len(s.Queue.Heap) > 0 && s.Queue.Heap[0].At <= time {
		if (s.halt != nil && s.halt.reached(s, s.Queue.Heap[0].At)) || !s.Step() {
			return
		}
	}
	s.Now = max(s.Now, time)
}

// Step processes the next event. It fails the run and returns false if too many events have happened without time
// passing.
func (s *Simulation) Step() bool {
	if s.Emit != nil {
		s.TraceCuts() // The liveness checks cut and heal links between two events.
	}
	e := s.Queue.Take(&s.Decisions)
	if e.At > s.Now {
		s.Now = e.At
		s.instant = s.Events
	}
	s.Events++
	s.Steps = 0
	if s.Events-s.instant > eventsMax {
		s.Fail("busy-loop", "time stands still: the last event was of kind %d for server %d (%s)", e.Kind, e.Server+1, s.status())
		return false
	}
	if s.Recorder != nil {
		s.Recorder.dispatch(s, &e)
	} else {
		s.dispatch(&e)
	}
	if s.Options.ScanStores && s.scan.Due(s.Events) && s.Failure == nil {
		s.scan.Run(&s.Cluster)
	}
	if s.Options.CollectStates && s.Events%sampleEvery == 0 {
		s.samples.take(s)
	}
	return true
}

// dispatch passes an event to its handler.
func (s *Simulation) dispatch(e *events.Event) {
	defer s.RecoverPanic()
	switch e.Kind {
	case events.Client:
		s.Workload.ClientsAct()
		return
	case events.Request:
		s.Workload.Late[e.Value].Arrive(&s.Workload)
		return
	case events.ReadAtDeposedLeader:
		s.Workload.ReadAtDeposedLeader()
		return
	case events.Operator:
		s.Workload.OperatorActs()
		return
	case events.AbortTransfer:
		s.Workload.AbortTransfer(s.Servers[e.Server], e.Boot)
		return
	case events.Fault:
		if s.Emit != nil {
			s.Traced.Coverage = s.Coverage
			defer s.TraceFault()
		}
		s.faults.Handle(e)
		return
	}
	server := s.Servers[e.Server]
	if e.Kind != events.Deliver && e.Boot != server.Boot {
		return // The event was for a process that has since ended.
	}
	if server.Up && server.PausedUntil > s.Now {
		s.Postpone(server, e)
		return
	}
	switch e.Kind {
	case events.Deliver:
		s.Deliver(server, e)
	case events.Wake:
		server.Wake(e.At)
	case events.DiskComplete:
		server.Completed(e.Value)
	case events.EndMarker:
		server.Disk.Wal.MarkLogEnd()
	case events.Apply:
		server.Apply()
		server.AfterDriverCall()
	case events.Restart:
		s.Coverage[coverage.Restarts]++
		server.StartWithOldCopyCheck()
	case events.Hint:
		server.ReceiveHint(s.Servers[e.Value])
		s.Workload.ReadAtSuspectedLeader(s.Servers[e.Value])
	case events.OldCopyCheck:
		server.HandleOldCopyCheckEvent(e.Value)
	}
}
