package servers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"
)

// FailoverOptions are chosen for [RunFailover].
type FailoverOptions struct {
	Servers    int
	Kinds      []string       // "crash", "freeze" or "stop"
	Systems    *regexp.Regexp // only peers whose names match
	Rounds     int            // of Driftless, for each kind
	PeerRounds int            // in how many of these the peers take part
	Older      string         // this program as built at another commit; empty: none
	Folder     string         // where the nodes' folders are; they are removed
}

// A FailoverResult is how long it took one system from the signal to its leader until a write succeeded again.
type FailoverResult struct {
	Kind    string  `json:"kind"`
	System  string  `json:"system"`
	Servers int     `json:"servers"`
	Rounds  int     `json:"rounds"`
	Median  float64 `json:"medianMs"`
	P95     float64 `json:"p95Ms"`
	Worst   float64 `json:"worstMs"`
}

// RunFailover compares the systems, ours first, for each kind of losing the leader.
func RunFailover(ctx context.Context, o *FailoverOptions, report func([]FailoverResult) error) error {
	for _, kind := range o.Kinds {
		if leaderLosses[kind] == nil {
			return fmt.Errorf("there is no kind %q: choose among crash, freeze and stop", kind)
		}
	}
	for _, kind := range o.Kinds {
		results, err := o.compare(ctx, kind)
		if err == nil {
			err = report(results)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
	}
	return nil
}

// leaderLosses take the leader away, by kind. None waits for the process to end.
var leaderLosses = map[string]func(*process) error{
	"crash":  func(p *process) error { return p.command.Process.Kill() },
	"freeze": (*process).freeze,
	"stop": func(p *process) error {
		// SIGTERM may kill the node of an older commit. The end of its input leads to the same Close.
		if p.program != os.Args[0] {
			return p.questions.Close()
		}
		return p.command.Process.Signal(syscall.SIGTERM)
	},
}

// A failoverSystem is one system during a comparison.
type failoverSystem struct {
	system
	label  string
	rounds int
	// clientPerServer is for a system whose servers neither forward a write nor name the leader.
	clientPerServer bool
	// retryEvery is how soon a write is sent again although it has no answer yet.
	retryEvery time.Duration
	took       []float64 // milliseconds, by round
}

// systems gives each system a client that does not hold it up. Ours finds the next leader by itself, so it gets one
// call. A write that etcd has forwarded to a lost leader waits for seconds, and any deadline that we chose would be
// measured in place of etcd. So the peers get new attempts beside those that still wait.
func (o *FailoverOptions) systems() []*failoverSystem {
	all := []*failoverSystem{{system: driftless(), label: "driftless", rounds: o.Rounds, retryEvery: timeout}}
	if o.Older != "" {
		older := *all[0]
		older.label, older.build = "driftless, older", func(string) (string, error) { return o.Older, nil }
		all = append(all, &older)
	}
	balanced, direct := etcd(), hashicorp()
	balanced.connect, direct.dial = connectAllEtcd, dialDriftless
	for _, peer := range []*failoverSystem{{system: balanced}, {system: direct, clientPerServer: true}} {
		peer.label, peer.rounds, peer.retryEvery = peer.name, min(o.PeerRounds, o.Rounds), retryPause
		if peer.rounds > 0 && o.Systems.MatchString(peer.name) {
			all = append(all, peer)
		}
	}
	return all
}

func (o *FailoverOptions) compare(ctx context.Context, kind string) (results []FailoverResult, _ error) {
	all := o.systems()
	for round := range o.Rounds {
		for i := range all {
			s := all[(i+round)%len(all)]
			// Fewer rounds are spread over the whole run, so that whatever else the machine does meets all alike.
			if len(s.took)*o.Rounds > round*s.rounds {
				continue
			}
			took, err := o.measure(ctx, s, kind)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", s.label, err)
			}
			s.took = append(s.took, microseconds(took)/1000)
		}
	}
	for _, s := range all {
		slices.Sort(s.took)
		results = append(results, FailoverResult{
			Kind: kind, System: s.label, Servers: o.Servers, Rounds: len(s.took),
			Median: median(s.took), P95: s.took[(len(s.took)*95-1)/100], Worst: slices.Max(s.took),
		})
	}
	return results, nil
}

// A failoverCluster lives for one round, so that no round inherits the backoffs and dead connections of another.
type failoverCluster struct {
	*cluster
	stores     []store
	retryEvery time.Duration
}

// measure runs one round.
func (o *FailoverOptions) measure(ctx context.Context, s *failoverSystem, kind string) (_ time.Duration, err error) {
	folder, err := os.MkdirTemp(o.Folder, "driftless-bench-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	started, err := start(&s.system, &clusterConfig{
		folder: folder, nodes: o.Servers, election: defaultElectionTimeout, quiet: true,
	})
	if err != nil {
		return 0, err
	}
	c := &failoverCluster{cluster: started, retryEvery: s.retryEvery}
	defer c.close()
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	// A question to a node has no deadline, but it fails when the node ends.
	defer context.AfterFunc(ctx, c.killAll)()
	defer func() { err = errors.Join(context.Cause(ctx), err) }()
	leader, err := c.settle(ctx, s.clientPerServer)
	if err != nil {
		return 0, err
	}
	survivors := slices.DeleteFunc(slices.Clone(c.processes), func(p *process) bool { return p == leader })
	signalled := time.Now()
	if err := leaderLosses[kind](leader); err != nil {
		return 0, err
	}
	resumed, err := c.awaitResumption(ctx, survivors)
	return resumed.Sub(signalled), err
}

// settle connects the clients, and returns the leader once it has taken a write and all have followed it for a while.
func (c *failoverCluster) settle(ctx context.Context, clientPerServer bool) (*process, error) {
	if _, _, err := leaderAmong(c.processes); err != nil { // A node answers once it has started.
		return nil, err
	}
	time.Sleep(defaultElectionTimeout) // For so long, a server that has just started may deny its vote.
	if err := c.connectStores(clientPerServer); err != nil {
		return nil, err
	}
	for {
		if _, err := c.write(ctx); err != nil {
			return nil, err
		}
		before, agreed, err := leaderAmong(c.processes)
		if err != nil {
			return nil, err
		}
		time.Sleep(heartbeat + rand.N(heartbeat)) // A leader should fail at any moment between two heartbeats.
		if leader, _, err := leaderAmong(c.processes); err != nil || agreed && leader != nil && leader == before {
			return leader, err
		}
	}
}

func (c *failoverCluster) connectStores(clientPerServer bool) error {
	if !clientPerServer {
		s, err := c.connect(c.clients)
		if err == nil {
			c.stores = []store{s}
		}
		return err
	}
	for _, address := range c.clients {
		s, err := c.dial(address)
		if err != nil {
			return err
		}
		c.stores = append(c.stores, s)
	}
	return nil
}

// leaderAmong returns the process that leads, or nil, and whether all are in the same term.
func leaderAmong(processes []*process) (leader *process, agreed bool, err error) {
	terms := make([]uint64, len(processes))
	for i, p := range processes {
		var leads bool
		if err := p.ask(roleQuestion, &leads, &terms[i]); err != nil {
			return nil, false, fmt.Errorf("a node does not tell its role: %w", err)
		}
		if leads {
			leader = p
		}
	}
	return leader, slices.Min(terms) == slices.Max(terms), nil
}

// awaitResumption returns when writes succeeded again. The first success does not show that, since a leader that stops
// in good order may take some more. So it writes until a successor has surely taken one, and the slowest write counts.
func (c *failoverCluster) awaitResumption(ctx context.Context, survivors []*process) (resumed time.Time, _ error) {
	var slowest time.Duration
	var successor *process
	for {
		asked := time.Now()
		answered, err := c.write(ctx)
		if err != nil {
			return resumed, err
		}
		if took := answered.Sub(asked); took > slowest {
			slowest, resumed = took, answered
		}
		if successor != nil {
			return resumed, nil
		}
		if successor, _, err = leaderAmong(survivors); err != nil {
			return resumed, err
		}
	}
}

// write returns the moment at which the first of its attempts has succeeded.
func (c *failoverCluster) write(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithCancel(ctx)
	var attempts sync.WaitGroup
	defer attempts.Wait()
	defer cancel()
	type outcome struct {
		at  time.Time
		err error
	}
	outcomes, value := make(chan outcome), valueOf(valueBytes)
	attempt := func() {
		for _, s := range c.stores {
			attempts.Go(func() {
				err := s.put(ctx, names[0], value)
				select {
				case outcomes <- outcome{time.Now(), err}:
				case <-ctx.Done():
				}
			})
		}
	}
	again := time.NewTicker(c.retryEvery)
	defer again.Stop()
	attempt()
	for last := (outcome{}); ; {
		select {
		case last = <-outcomes:
			if last.err == nil {
				return last.at, nil
			}
		case <-again.C:
			attempt()
		case <-ctx.Done():
			return time.Time{}, errors.Join(errors.New("no write has succeeded"), last.err)
		}
	}
}

func (c *cluster) killAll() {
	for _, p := range c.processes {
		_ = p.command.Process.Kill() // The former leader may have ended already.
	}
}

func (c *failoverCluster) close() {
	c.killAll()
	for _, p := range c.processes {
		_ = p.command.Wait() // It says that the process was killed.
	}
	for _, s := range c.stores {
		_ = s.close() // All is measured.
	}
}
