package simulation

import (
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// Until lets events happen up to a time, or until a rule is broken.
func (w *Simulation) Until(time uint64) {
	for w.Failure == nil && len(w.Queue.Heap) > 0 && w.Queue.Heap[0].At <= time {
		if w.halt != nil && w.halt.reached(w, w.Queue.Heap[0].At) || !w.Step() {
			return
		}
	}
	w.Now = max(w.Now, time)
}

// Step lets the next event happen. It returns false if time stands still.
func (w *Simulation) Step() bool {
	e := w.Queue.Take(&w.Decisions)
	if e.At > w.Now {
		w.Now, w.instant = e.At, w.Events
	}
	w.Events++
	w.Steps = 0
	if w.Events-w.instant > eventsMax {
		w.Fail("busy-loop", "time stands still: the last event was of kind %d for server %d (%s)", e.Kind, e.Server+1, w.status())
		return false
	}
	if w.Recorder != nil {
		w.Recorder.dispatch(w, &e)
	} else {
		w.dispatch(&e)
	}
	if w.Options.ScanStores && w.scan.Due(w.Events) && w.Failure == nil {
		w.scan.Run(&w.Cluster)
	}
	if w.Options.CollectStates && w.Events%sampleEvery == 0 {
		w.samples.take(w)
	}
	return true
}

// dispatch lets one event happen.
func (w *Simulation) dispatch(e *events.Event) {
	defer w.RecoverPanic()
	switch e.Kind {
	case events.Client:
		w.Workload.ClientsAct()
		return
	case events.Request:
		w.Workload.Late[e.Value].Arrive(&w.Workload)
		return
	case events.ReadAtDeposedLeader:
		w.Workload.ReadAtDeposedLeader()
		return
	case events.Operator:
		w.Workload.OperatorActs()
		return
	case events.AbortTransfer:
		w.Workload.AbortTransfer(w.Servers[e.Server], e.Boot)
		return
	case events.Fault:
		if w.Emit != nil {
			w.Traced.Coverage = w.Coverage
			defer w.TraceFault()
		}
		w.faults.Handle(e)
		return
	}
	s := w.Servers[e.Server]
	if e.Kind != events.Deliver && e.Boot != s.Boot {
		return // meant for a process that has ended
	}
	if s.Up && s.PausedUntil > w.Now {
		w.Postpone(s, e)
		return
	}
	switch e.Kind {
	case events.Deliver:
		w.Deliver(s, e)
	case events.Wake:
		s.Wake(e.At)
	case events.DiskComplete:
		s.Completed(e.Value)
	case events.EndMarker:
		s.Disk.Wal.MarkLogEnd()
	case events.Apply:
		s.Apply()
		s.AfterDriverCall()
	case events.Restart:
		w.Coverage[coverage.Restarts]++
		s.StartWithOldCopyCheck()
	case events.Hint:
		s.ReceiveHint(w.Servers[e.Value])
		w.Workload.ReadAtSuspectedLeader(w.Servers[e.Value])
	case events.OldCopyCheck:
		s.HandleOldCopyCheckEvent(e.Value)
	}
}
