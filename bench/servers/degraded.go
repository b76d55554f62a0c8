package servers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"
)

// defaultElectionTimeout is ours. All systems have it when they are degraded or lose their leader.
const defaultElectionTimeout = 500 * time.Millisecond

// A degradation is a lasting slowness, and the load under it.
type degradation struct {
	name  string
	at    []int // the nodes, counted from the leader
	sync  time.Duration
	link  shapedLink
	bytes int
	rate  int // of writes that arrive each second, and are given up after one; 0: there are 64 callers that wait
}

func degradations() []degradation {
	const slow = 200 * time.Millisecond
	leader, follower, all := []int{0}, []int{1}, []int{0, 1, 2}
	narrow := shapedLink{byteTime: 800 * time.Nanosecond}
	return []degradation{
		{name: "syncs of 200 ms at the leader", at: leader, sync: slow, bytes: 128},
		{name: "syncs of 200 ms at a follower", at: follower, sync: slow, bytes: 128},
		{name: "syncs of 700 ms at all", at: all, sync: 700 * time.Millisecond, bytes: 128},
		{name: "a follower 150 ms away", at: follower, link: shapedLink{delay: 75 * time.Millisecond}, bytes: 128},
		{name: "links of 10 Mbit/s", at: all, link: narrow, bytes: 4096},
		{name: "twice what such links carry", at: all, link: narrow, bytes: 4096, rate: 600},
	}
}

// A DegradedResult is what one system has done under one degradation: medians of its turns.
type DegradedResult struct {
	Degradation string  `json:"degradation"`
	System      string  `json:"system"`
	Second      float64 `json:"writesPerSecond"` // that succeeded
	P99         float64 `json:"p99Ms"`
	Gap         float64 `json:"longestGapMs"` // without a success
	Elections   uint64  `json:"elections"`    // by how much the term has risen in all turns
}

// RunDegraded compares the systems under each degradation, on new clusters.
func RunDegraded(o *Options, report func([]DegradedResult) error) error {
	for _, d := range degradations() {
		if !o.Only.MatchString(d.name) {
			continue
		}
		results, err := d.compare(o)
		if err == nil {
			err = report(results)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", d.name, err)
		}
	}
	return nil
}

// A degradedCluster is one system during a comparison.
type degradedCluster struct {
	*cluster
	links     shapedLinks
	stopLinks context.CancelFunc
	store     store
	firstTerm uint64

	seconds, p99s, gaps []float64 // by turn
}

func (d *degradation) compare(o *Options) (results []DegradedResult, err error) {
	folder, err := os.MkdirTemp(o.Folder, "driftless-bench-")
	if err != nil {
		return nil, err
	}
	var clusters []*degradedCluster
	defer func() {
		for _, c := range clusters {
			c.close()
		}
		err = errors.Join(err, os.RemoveAll(folder))
	}()
	for _, s := range []system{driftless(), etcd(), hashicorp()} {
		started, err := start(&s, &clusterConfig{
			folder: folder, nodes: nodes, election: defaultElectionTimeout, proxied: d.sync == 0,
		})
		if err != nil {
			return nil, err
		}
		c := &degradedCluster{cluster: started, links: shapedLinks{cluster: started}}
		clusters = append(clusters, c)
		if err := c.degrade(d); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	for round := range o.Rounds {
		for i := range clusters {
			clusters[(i+round)%len(clusters)].takeTurn(d, o.Slice+5*d.sync)
		}
	}
	for _, c := range clusters {
		_, term, err := c.leadership()
		if err != nil {
			return nil, err
		}
		results = append(results,
			DegradedResult{d.name, c.name, median(c.seconds), median(c.p99s), median(c.gaps), term - c.firstTerm})
	}
	return results, nil
}

// degrade waits until the cluster takes writes, and slows it down.
func (c *degradedCluster) degrade(d *degradation) (err error) {
	var ctx context.Context
	if ctx, c.stopLinks = context.WithCancel(context.Background()); d.sync == 0 {
		if err := c.links.listen(ctx); err != nil {
			return err
		}
	}
	connected, err := c.connect(c.clients)
	if err != nil {
		return err
	}
	c.store = connected
	if err := (&load{Bytes: d.bytes}).fill(c.store); err != nil {
		return err
	}
	leader, term, err := c.leadership()
	c.firstTerm = term
	for _, offset := range d.at {
		node := (leader + offset) % nodes
		if c.links.shape(node, d.link); d.sync > 0 {
			err = cmp.Or(err, c.processes[node].ask(d.sync.String(), new(string)))
		}
	}
	return err
}

// leadership returns the node that leads, and the highest term.
func (c *degradedCluster) leadership() (leader int, highest uint64, err error) {
	for node, p := range c.processes {
		var leads bool
		var term uint64
		if err := p.ask(roleQuestion, &leads, &term); err != nil {
			return 0, 0, err
		}
		if highest = max(highest, term); leads {
			leader = node
		}
	}
	return leader, highest, nil
}

// close kills the nodes, which would take long to stop in good order.
func (c *degradedCluster) close() {
	if c.store != nil {
		_ = c.store.close()
	}
	for _, p := range c.processes {
		_ = p.kill()
	}
	c.stopLinks()
	c.links.tasks.Wait()
}

// takeTurn measures for some time, after a quarter of it to settle, and then waits for the system's backlog.
func (c *degradedCluster) takeTurn(d *degradation, length time.Duration) {
	begin, value := time.Now().Add(length/4), valueOf(d.bytes)
	var mutex sync.Mutex
	moments, latencies := []time.Duration{0, length}, []time.Duration(nil)
	put := func(limit time.Duration) {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		asked := time.Now()
		err := putWithRetry(ctx, c.store, names[rand.IntN(keys)], value)
		mutex.Lock()
		defer mutex.Unlock()
		if at := time.Since(begin); err == nil && at > 0 && at < length {
			moments, latencies = append(moments, at), append(latencies, time.Since(asked))
		}
	}
	d.offer(begin.Add(length), put)
	put(timeout)

	slices.Sort(moments)
	slices.Sort(latencies)
	var gap, p99 time.Duration
	for i := range moments[1:] {
		gap = max(gap, moments[i+1]-moments[i])
	}
	if len(latencies) > 0 {
		p99 = quantile(latencies, .99)
	}
	c.seconds = append(c.seconds, float64(len(latencies))/length.Seconds())
	c.p99s, c.gaps = append(c.p99s, microseconds(p99)/1000), append(c.gaps, microseconds(gap)/1000)
}

// offer writes until some time, and waits for the answers.
func (d *degradation) offer(end time.Time, put func(limit time.Duration)) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	if d.rate > 0 {
		for due := time.Now(); due.Before(end); due = due.Add(time.Second / time.Duration(d.rate)) {
			time.Sleep(time.Until(due))
			tasks.Go(func() { put(time.Second) })
		}
		return
	}
	for range 64 {
		tasks.Go(func() {
			for time.Now().Before(end) {
				put(timeout)
			}
		})
	}
}

const roleQuestion = "role"

// answerAny answers what all nodes are asked: their role, to delay their syncs by a duration, or about their garbage.
func (s *nodeConfig) answerAny(question string) (string, error) {
	if question == roleQuestion {
		return fmt.Sprint(s.role()), nil
	}
	if delay, err := time.ParseDuration(question); err == nil {
		return "delayed", delaySyncs(delay)
	}
	return countCollections(question)
}
