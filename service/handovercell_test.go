package service_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// An ailingCounter counts commands, and has the faults that a test gives it.
type ailingCounter struct {
	count                           uint64
	hangs, failsSnapshots, miscount atomic.Bool
	applyTakes                      time.Duration
	over                            <-chan struct{}
}

func (m *ailingCounter) Query([]byte) []byte { return nil }
func (m *ailingCounter) Digest() uint64      { return m.count }
func (m *ailingCounter) Restore(from io.Reader) error {
	_, err := fmt.Fscan(from, &m.count)
	return err
}

func (m *ailingCounter) Apply(raft.Index, []byte) []byte {
	if m.hangs.Load() {
		<-m.over
	}
	if m.applyTakes > 0 {
		select {
		case <-time.After(m.applyTakes):
		case <-m.over:
		}
	}
	if m.count++; m.miscount.Load() {
		m.count++
	}
	return nil
}

func (m *ailingCounter) Snapshot() (write func(io.Writer) error, release func(), err error) {
	if m.failsSnapshots.Load() {
		return nil, nil, errors.New("can't create a temporary file")
	}
	count := m.count
	return func(to io.Writer) error { _, err := fmt.Fprintln(to, count); return err }, nil, nil
}

// A handoverCell plays one cell of the table in handovers_test.go.
type handoverCell struct {
	*fixtures.Cluster
	row    reasonToLeave
	column stateOfVoters
	lasts  time.Duration

	machines   [6]*ailingCounter
	running    [6]atomic.Pointer[service.Service]
	applyTakes time.Duration // This is for the next state machine that starts.
	over       chan struct{}
	tasks      sync.WaitGroup

	mutex    sync.Mutex
	measures handoverMeasures
}

// settlingTime allows for two attempts on the slowest disks.
const settlingTime = 45 * time.Second

// handoverMeasures are counted from the moment at which server 1 gets its reason to leave.
type handoverMeasures struct {
	resumed   time.Duration // All writes that began later have succeeded.
	failed    time.Duration // Writes have failed for this long in all.
	lastErr   error
	leader    raft.ID // This server leads at the end, unless it is 0.
	terms     raft.Term
	lateTerms raft.Term // These terms began after settlingTime.
}

func (h *handoverCell) configure(id raft.ID, config *service.Config) {
	if h.over == nil { // Virtual time passes only while goroutines wait for channels that were made in its bubble.
		h.over = make(chan struct{})
	}
	h.machines[id] = &ailingCounter{over: h.over, applyTakes: h.applyTakes}
	config.Machine, config.CommandBytes = statemachine.Adapt(h.machines[id]), 4<<10
	config.Server.Logger, config.Server.Storage.SegmentBytes = nil, 2<<20
	switch h.ailmentOf(id).name {
	case hasFullLog.name:
		config.Server.Storage.Entries = 400
	case hasFullDisk.name:
		config.Server.Storage.SegmentBytes = 256 << 10 // The writes must use up the space that the log has reserved.
	}
}

func (h *handoverCell) play(c *fixtures.Cluster) {
	h.Cluster = c
	for id, s := range c.Services {
		h.running[id].Store(s)
	}
	defer func() {
		close(h.over)
		h.tasks.Wait()
		for id := range c.Services {
			c.Disk(id).SetDelay(nil)
			_ = c.Services[id].Close(fixtures.WithTimeout(c, 0))
		}
	}()
	h.transferTo(1)
	time.Sleep(2 * time.Second)
	h.write(1, 0)
	if h.row.isDiverged {
		h.divergeAndReplay()
	}
	if h.fallIll(false) && !h.row.needsWrites {
		h.write(500, 2<<10)
	}
	h.keepWriting(15*time.Second, 200*time.Millisecond, time.Time{})
	if h.row.isDiverged {
		h.elect(1)
	}
	h.fallIll(true)

	began := time.Now()
	_, before := h.leader()
	h.row.begin(h, 1)
	time.Sleep(time.Millisecond) // The first write must not decide which voter has the longer log.
	if h.row.needsWrites {
		h.tasks.Go(func() { h.write(500, 2<<10) })
	}
	h.keepWriting(settlingTime, 100*time.Millisecond, began)
	_, settled := h.leader()
	h.keepWriting(h.lasts-settlingTime, max(300*time.Millisecond, h.lasts/1900), began)
	leader, after := h.leader()
	time.Sleep(h.probeTimeout() + time.Millisecond)

	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.measures.leader, h.measures.terms, h.measures.lateTerms = leader, after-before, after-settled
	h.judge(h.measures)
}

// fallIll begins the early or the sudden ailments of the other voters, and reports whether one of them needs writes. If
// server 1 has yet to be elected, the ailments that would prevent that are sudden too.
func (h *handoverCell) fallIll(suddenly bool) (needsWrites bool) {
	for id := range raft.ID(h.column.voters) {
		if a, has := h.column.of[id+1]; has && suddenly == (a.isSudden || a.storesNoVote && h.row.isDiverged) {
			a.begin(h, id+1)
			needsWrites = needsWrites || a.needsWrites
		}
	}
	return needsWrites
}

// leader returns the server that leads in the latest term, or 0, and the latest term of any server.
func (h *handoverCell) leader() (leader raft.ID, term raft.Term) {
	var led raft.Term
	for id := raft.ID(1); int(id) <= h.column.voters; id++ {
		status, _ := h.running[id].Load().Server().Status(context.Background())
		if term = max(term, status.Term); status.Role == raft.Leader && status.Term > led {
			leader, led = id, status.Term
		}
	}
	return leader, term
}

// write sends commands to the leader, a millisecond apart, without waiting for their outcomes.
func (h *handoverCell) write(count, bytes int) {
	for range count {
		if leader, _ := h.leader(); leader != 0 {
			h.tasks.Go(func() {
				ctx, cancel := context.WithTimeout(h.Context(), time.Second)
				defer cancel()
				_, _ = h.running[leader].Load().Apply(ctx, make([]byte, 1+bytes))
			})
		}
		time.Sleep(time.Millisecond)
	}
}

// probeTimeout allows for a write that waits behind a snapshot and a new segment, each of which takes several syncs.
func (h *handoverCell) probeTimeout() time.Duration {
	syncs, _ := h.syncsNeeded()
	return 2*time.Second + 8*syncs
}

// keepWriting makes a write at each interval, without retries. It measures the failures, unless since is zero.
func (h *handoverCell) keepWriting(duration, interval time.Duration, since time.Time) {
	for i := range duration / interval {
		if i%10 == 0 {
			h.tasks.Go(func() { h.write(1, 2<<10) })
		}
		h.tasks.Go(func() {
			at := time.Since(since)
			if err := h.probe(); err != nil && !since.IsZero() {
				h.mutex.Lock()
				defer h.mutex.Unlock()
				h.measures.failed, h.measures.lastErr = h.measures.failed+interval, err
				h.measures.resumed = max(h.measures.resumed, (at + interval).Truncate(interval))
			}
		})
		time.Sleep(interval)
	}
}

func (h *handoverCell) probe() error {
	leader, _ := h.leader()
	if leader == 0 {
		return errors.New("no server leads")
	}
	ctx, cancel := context.WithTimeout(h.Context(), h.probeTimeout())
	defer cancel()
	_, err := h.running[leader].Load().Server().Propose(ctx, nil)
	return err
}

// transferTo makes a server of a healthy cluster the leader.
func (h *handoverCell) transferTo(id raft.ID) {
	h.Until(fmt.Sprint("the leadership of server ", id), func() bool {
		leader, _ := h.leader()
		if leader != 0 && leader != id {
			_ = h.Services[leader].Server().Transfer(h.Context(), h.Status(id).Identity.Self)
		}
		return leader == id
	})
}

// elect cuts off each leader until a server to which no leader would hand over has won an election.
func (h *handoverCell) elect(id raft.ID) {
	for end := time.Now().Add(electionMax); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		switch leader, _ := h.leader(); leader {
		case id:
			return
		case 0:
		default:
			repair := h.isolate(leader)
			for now := leader; now == leader; now, _ = h.leader() {
				time.Sleep(10 * time.Millisecond)
			}
			repair()
		}
	}
	h.Fatalf("server %d was not elected within %v", id, electionMax)
}

const electionMax = 10 * time.Minute

// isolate is like [fixtures.Cluster.Isolate], but its repair leaves other faults of the network in place.
func (h *handoverCell) isolate(id raft.ID) (repair func()) {
	var repairs []func()
	for other := range h.Services {
		a, b := memhosts.Host(id), memhosts.Host(other)
		repairs = append(repairs, h.Network.Impair(a, b, memnet.Impairment{Cut: true}), h.Network.Impair(b, a, memnet.Impairment{Cut: true}))
	}
	return func() {
		for _, repair := range repairs {
			repair()
		}
	}
}

// closeAndRestart gives Close the five seconds that 'driftless serve' gives it, and starts the server again.
func (h *handoverCell) closeAndRestart(closeIt func(context.Context) error) {
	h.tasks.Go(func() {
		ctx := fixtures.WithTimeout(h.Cluster, 5*time.Second)
		_ = closeIt(ctx)
		_ = h.Services[1].Close(ctx)
		time.Sleep(time.Second)
		h.Start(1)
		h.running[1].Store(h.Services[1])
	})
}

// divergeAndReplay has server 1 stop with wrong data, and starts it again. Its replay outlasts the test, so its data stays
// in doubt.
func (h *handoverCell) divergeAndReplay() {
	h.write(int((h.lasts+electionMax)/(8*time.Second))+20, 0)
	time.Sleep(2 * time.Second)
	h.machines[1].miscount.Store(true)
	h.write(1, 0)
	if err := h.Services[1].Server().Wait(); !errors.Is(err, server.ErrDiverged) {
		h.Fatalf("got %v, want %v", err, server.ErrDiverged)
	}
	_ = h.Services[1].Close(h.Context())
	time.Sleep(2 * time.Second)
	h.transferTo(3)
	h.applyTakes = 8 * time.Second
	h.Start(1)
	h.running[1].Store(h.Services[1])
}

func (h *handoverCell) requestTransfer(raft.ID) {
	if leader, _ := h.leader(); leader != 0 {
		ended := startTransfer(h.Cluster, h.row.target, h.lasts)
		h.tasks.Go(func() { <-ended })
	}
}
