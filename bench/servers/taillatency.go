package servers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"
)

// TailOptions are chosen for a run of [Tail].
type TailOptions struct {
	Keys   int           // that are stored before
	Rate   float64       // writes a second; 0: half of what the slower system can do
	Length time.Duration // how long each system is under load
	Alone  bool          // without etcd
	Folder string        // where the nodes' folders are; they are removed
}

// A Tail is the latency of one system's writes in one part of the time, from when they were due.
type Tail struct {
	System string  `json:"system"`
	Part   string  `json:"part"` // calm, snapshot or whole
	Writes int     `json:"writes"`
	Rate   float64 `json:"writesPerSecond"`
	P50    float64 `json:"p50Ms"`
	P99    float64 `json:"p99Ms"`
	P999   float64 `json:"p999Ms"`
	Worst  float64 `json:"worstMs"`
	// Unanswered writes of the whole time count with the time that they had waited, a minute after the last one was due.
	Unanswered int `json:"unanswered,omitempty"`
}

const (
	tailElection   = time.Second // etcd's default
	capacityLength = 10 * time.Second
)

// TailLatencies puts ours and etcd under the same load in turns, and reports each part of the time that had writes.
func TailLatencies(o *TailOptions, report func([]Tail) error) (err error) {
	folder, err := os.MkdirTemp(o.Folder, "driftless-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	var sides []*measuredSystem
	defer func() {
		for _, s := range sides {
			err = errors.Join(err, s.close())
		}
	}()
	load := openLoopLoad{rate: o.Rate, length: o.Length / 2, keys: o.Keys}
	for _, s := range largeStores(o.Alone) {
		added, err := newMeasuredSystem(&s, folder)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		sides = append(sides, added)
		second, err := added.prepare(o)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if o.Rate == 0 && (load.rate == 0 || second/2 < load.rate) {
			load.rate = second / 2
		}
	}
	for _, s := range sides {
		if err := s.run(&load, restartFollower); err != nil {
			return fmt.Errorf("%s: %w", s.cluster.name, err)
		}
	}
	for _, s := range slices.Backward(sides) {
		if err := s.run(&load, killLeader); err != nil {
			return fmt.Errorf("%s: %w", s.cluster.name, err)
		}
	}
	var all []Tail
	for _, part := range []tailPhase{calm, snapshotting, whole} {
		for _, s := range sides {
			if len(s.latencies[part]) > 0 {
				all = append(all, s.tail(part, load.rate))
			}
		}
	}
	return report(all)
}

// A tailPhase is some of the time.
type tailPhase string

const (
	calm         tailPhase = "calm"
	snapshotting tailPhase = "snapshot"
	whole        tailPhase = "whole"
)

// A measuredSystem is one of the systems, with the latencies of its writes.
type measuredSystem struct {
	cluster    *cluster
	store      store
	latencies  map[tailPhase][]time.Duration
	unanswered int
}

func newMeasuredSystem(s *system, folder string) (*measuredSystem, error) {
	c, err := start(s, &clusterConfig{folder: folder, nodes: nodes, election: tailElection})
	return &measuredSystem{cluster: c, latencies: map[tailPhase][]time.Duration{}}, err
}

func (s *measuredSystem) close() error {
	var err error
	if s.store != nil {
		err = s.store.close()
	}
	return errors.Join(err, s.cluster.stop())
}

// prepare stores the keys, and returns how many writes a second the system can do, if that is to be found out.
func (s *measuredSystem) prepare(o *TailOptions) (second float64, err error) {
	defer s.cluster.awaitSnapshots()
	if s.store, err = s.cluster.follow(s.cluster.clients); err != nil {
		return 0, err
	}
	if err := fill(context.Background(), s.store, o.Keys, keyOf, valueOf(valueBytes)); err != nil || o.Rate > 0 {
		return 0, err
	}
	return capacity(s.store, o.Keys, min(capacityLength, o.Length/4))
}

// A span is a time since the beginning of a turn.
type span struct{ from, to time.Duration }

func (s span) overlaps(r *request) bool { return r.due < s.to && r.due+r.taken > s.from }

// run has one turn, with an incident in the middle. The next eighth of the turn counts as the outage, or more if
// writes that were due then took longer.
func (s *measuredSystem) run(load *openLoopLoad, incident func(*cluster) error) error {
	defer s.cluster.awaitSnapshots()
	begin := time.Now()
	outage := span{load.length / 2, load.length * 5 / 8}
	var (
		tasks       sync.WaitGroup
		incidentErr error
		snapshots   []span
	)
	tasks.Go(func() {
		time.Sleep(outage.from)
		incidentErr = incident(s.cluster)
	})
	tasks.Go(func() { snapshots = s.cluster.observeSnapshots(begin, load.length) })
	requests := load.run(context.Background(), s.store, begin)
	tasks.Wait()
	if incidentErr != nil {
		return incidentErr
	}
	held := outage.to
	for i := range requests {
		if r := &requests[i]; outage.overlaps(r) {
			held = max(held, r.due+r.taken)
		}
	}
	outage.to = held
	for i := range requests {
		r := &requests[i]
		s.latencies[whole] = append(s.latencies[whole], r.taken)
		if r.unanswered {
			s.unanswered++
		}
		switch {
		case outage.overlaps(r):
		case slices.ContainsFunc(snapshots, func(s span) bool { return s.overlaps(r) }):
			s.latencies[snapshotting] = append(s.latencies[snapshotting], r.taken)
		default:
			s.latencies[calm] = append(s.latencies[calm], r.taken)
		}
	}
	return nil
}

// tail sums up one part of the time.
func (s *measuredSystem) tail(of tailPhase, rate float64) Tail {
	latencies := s.latencies[of]
	t := Tail{System: s.cluster.name, Part: string(of), Writes: len(latencies), Rate: rate}
	if of == whole {
		t.Unanswered = s.unanswered
	}
	slices.Sort(latencies)
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	t.P50, t.P99, t.P999 = ms(quantile(latencies, .5)), ms(quantile(latencies, .99)), ms(quantile(latencies, .999))
	t.Worst = ms(latencies[len(latencies)-1])
	return t
}

// restartFollower ends a follower in good order and starts it again.
func restartFollower(c *cluster) error {
	leader, err := c.leader(c.clients)
	if err != nil {
		return err
	}
	follower := c.processes[(slices.Index(c.clients, leader)+1)%len(c.processes)]
	return errors.Join(follower.stop(), follower.start())
}

// killLeader kills the leader and starts it again, as a supervisor would.
func killLeader(c *cluster) error {
	leader, err := c.leader(c.clients)
	if err != nil {
		return err
	}
	killed := c.processes[slices.Index(c.clients, leader)]
	return errors.Join(killed.kill(), killed.start())
}
