package servers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// FleetOptions are chosen for [RunFleet].
type FleetOptions struct {
	Watchers, Holders int
	Systems           *regexp.Regexp // only those whose names match
	Loads             []string       // "watchers" or "holders"
	Events            []string       // "pause", "crash", "restart" or "outage", in the order in which they happen
	Idle              time.Duration  // for which the idle cost is measured
	Pause, Outage     time.Duration  // the lengths of these events
	RestartWait       time.Duration  // for which a restarted server runs before the next one stops
	Settle            time.Duration  // the quiet time after the start and after each recovery
	Patience          time.Duration  // for a recovery
	Folder            string         // where the nodes' folders are; they are removed
}

// A FleetResult is what the clients of one load cost one system, and how they have recovered from each event.
type FleetResult struct {
	Load         string     `json:"load"`
	System       string     `json:"system"`
	Clients      int        `json:"clients"`
	ServerCPU    float64    `json:"idleServerCPUPercent"` // of one core, for all servers together
	ClientCPU    float64    `json:"idleClientCPUPercent"`
	ServerMemory int64      `json:"serverResidentBytes"` // of all servers together
	Events       []Recovery `json:"events"`
}

// A Recovery is what followed one event. A time is nil if the benchmark's patience has ended first.
type Recovery struct {
	Event   string   `json:"event"`
	Serving *float64 `json:"servingSeconds"` // from the end of the event to the probe's first write
	Current *float64 `json:"currentSeconds"` // from that write until all clients are current
	Stale   int      `json:"staleClients"`   // that were not current in time

	// These count from the start of the event to the end of the quiet time after it, for all clients together.
	Connected int64 `json:"dialsConnected"`
	Refused   int64 `json:"dialsRefused"`
	Failed    int64 `json:"dialsFailed"` // in another way, as when the client gave up
	Lost      int64 `json:"lost"`        // locks that were lost, or watches that have ended
}

// RunFleet runs each load on each system, and hands over each result as it is there.
func RunFleet(ctx context.Context, o *FleetOptions, report func(*FleetResult) error) (failures error) {
	sizes := map[string]int{watchers: o.Watchers, holders: o.Holders}
	systems := slices.DeleteFunc(fleetSystems(), func(s fleetSystem) bool { return !o.Systems.MatchString(s.label) })
	if len(systems) == 0 {
		return fmt.Errorf("no system matches %q: choose among driftless and etcd", o.Systems)
	}
	for _, event := range o.Events {
		if _, is := fleetEvents[event]; !is {
			return fmt.Errorf("there is no event %q: choose among pause, crash, restart and outage", event)
		}
	}
	for _, load := range o.Loads {
		if sizes[load] == 0 {
			return fmt.Errorf("there is no load %q: choose among watchers and holders", load)
		}
		if err := allowOpenFiles(sizes[load]); err != nil {
			return err
		}
	}
	for _, load := range o.Loads {
		for _, s := range systems {
			r := &FleetResult{Load: load, System: s.label, Clients: sizes[load]}
			err := o.measure(ctx, &s, r)
			if r.ServerMemory > 0 { // What was measured before a failure is worth reporting too.
				err = errors.Join(err, report(r))
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil { // A system that can't carry the load must not cost the run the other results.
				failures = errors.Join(failures, fmt.Errorf("%s of %s: %w", load, s.label, err))
			}
		}
	}
	return failures
}

// measure completes a result. One fleet lives through all events, unless it fails to recover from one of them: then the
// remaining events get a new fleet, because they would otherwise be charged with the old trouble.
func (o *FleetOptions) measure(ctx context.Context, s *fleetSystem, r *FleetResult) error {
	for {
		if err := o.measureOneFleet(ctx, s, r); err != nil || len(r.Events) == len(o.Events) {
			return err
		}
	}
}

func (o *FleetOptions) measureOneFleet(ctx context.Context, s *fleetSystem, r *FleetResult) (err error) {
	folder, err := os.MkdirTemp(o.Folder, "driftless-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	started, err := start(&s.system, &clusterConfig{folder: folder, nodes: nodes, election: defaultElectionTimeout})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	f := &fleet{cluster: started, options: o}
	defer f.close()
	defer cancel()
	if err := f.populate(ctx, s, fleetCertificates(folder), r.Load, r.Clients); err != nil {
		return err
	}
	if len(r.Events) == 0 {
		if err := f.measureIdle(ctx, r); err != nil {
			return err
		}
	}
	for _, event := range o.Events[len(r.Events):] {
		recovery, err := f.undergo(ctx, event)
		if err != nil {
			return fmt.Errorf("%s: %w", event, err)
		}
		if r.Events = append(r.Events, recovery); recovery.Current == nil {
			break
		}
	}
	return nil
}

func (f *fleet) measureIdle(ctx context.Context, r *FleetResult) error {
	self := &process{}
	self.id.Store(int64(os.Getpid()))
	begun := time.Now()
	serversBefore, serversErr := f.processorTime()
	clientsBefore, clientsErr := self.processorTime()
	if err := errors.Join(serversErr, clientsErr, sleep(ctx, f.options.Idle)); err != nil {
		return err
	}
	serversAfter, serversErr := f.processorTime()
	clientsAfter, clientsErr := self.processorTime()
	if err := errors.Join(serversErr, clientsErr); err != nil {
		return err
	}
	passed := time.Since(begun).Seconds()
	r.ServerCPU = 100 * (serversAfter - serversBefore).Seconds() / passed
	r.ClientCPU = 100 * (clientsAfter - clientsBefore).Seconds() / passed
	var total int64
	for _, p := range f.processes {
		resident, err := p.memory("VmRSS")
		if err != nil {
			return err
		}
		total += resident
	}
	r.ServerMemory = total
	return nil
}

// undergo lets an event happen, and measures the recovery. It leaves all servers running.
func (f *fleet) undergo(ctx context.Context, name string) (Recovery, error) {
	event, r := fleetEvents[name], Recovery{Event: name}
	f.counts.moveTo(&Recovery{})
	if err := event.disturb(f, ctx); err != nil {
		return r, err
	}
	stale := f.expect() // This precedes the repair, because paused servers answer renewals as soon as they resume.
	if !event.staysDown {
		if err := f.revive(); err != nil {
			return r, err
		}
	}
	ended := time.Now()
	patient, cancel := context.WithTimeout(ctx, f.options.Patience)
	defer cancel()
	if f.probe.awaitService(patient) == nil {
		serving := time.Now()
		r.Serving = new(serving.Sub(ended).Seconds())
		if stale = f.awaitCurrent(patient, stale); len(stale) == 0 {
			r.Current = new(time.Since(serving).Seconds())
		}
	}
	r.Stale = len(stale)
	// The counts include the quiet time, because a client may lose its lock or dial after it has seemed current.
	err := errors.Join(f.revive(), sleep(ctx, f.options.Settle))
	f.counts.moveTo(&r)
	return r, err
}

func sleep(ctx context.Context, length time.Duration) error {
	environment.Sleep(ctx, length)
	return context.Cause(ctx)
}
