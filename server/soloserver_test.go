package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
	"github.com/driftless-raft/driftless/trace"
)

const (
	soloTimeout   = 2 * time.Second // the election timeout, without jitter
	soloHeartbeat = soloTimeout / 5
	soloFsync     = 3 * time.Millisecond // what the disk reports for each sync
)

// A soloServer is server 1 in virtual time. The test plays its peers (solopeers_test.go), and so decides the order and
// the time of all that happens. Its methods return once the server has nothing left to do.
type soloServer struct {
	*Server
	soloPeers
	t        *testing.T
	settings Config // for the next start
	disk     *soloDisk
	machine  *soloMachine
	clock    *soloClock

	mutex sync.Mutex // also for soloPeers
	lines []string
	spans []Span
}

// withSolo runs a test with a server that belongs to no cluster yet. adapt may be nil.
func withSolo(t *testing.T, adapt func(*Config), do func(s *soloServer)) {
	t.Helper()
	virtualTime(t)
	directory := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		defer time.AfterFunc(20*time.Minute, func() { panic(t.Name() + " hangs") }).Stop()
		s := &soloServer{t: t, soloPeers: newSoloPeers(), clock: &soloClock{bubbleClock: bubbleClock{time.Now()}}}
		s.settings = Config{
			Directory: directory, ElectionTimeout: soloTimeout, ClientAddress: "client-1", Version: "version-1", LeaseReads: true,
			Storage: wal.Options{SegmentBytes: 256 << 10, BlockBytes: 512, Entries: 4096}, Tracer: s,
			Logger: slog.New(slog.NewTextHandler(s, &slog.HandlerOptions{Level: slog.LevelDebug})),
		}
		s.settings.environment = environment{clock: s.clock, dial: s.answerDial, disk: func(d *osfile.Directory) disk {
			s.disk = newSoloDisk(d)
			return s.disk
		}}
		if adapt != nil {
			adapt(&s.settings)
		}
		s.must(s.launch(new(soloMachine)))
		defer s.stop()
		do(s)
	})
}

// launch starts the server on its directory.
func (s *soloServer) launch(machine *soloMachine) error {
	config := s.settings
	if config.Listener == nil && config.Address == "" {
		config.Listener = &pipeListener{address: "peer-1", ends: make(chan net.Conn), closed: make(chan struct{})}
	}
	s.machine = machine
	server, err := New(&config, machine)
	if err == nil {
		s.Server = server
	}
	synctest.Wait()
	return err
}

// stop ends the server without a leadership transfer, and returns why it has ended.
func (s *soloServer) stop() error {
	s.disk.release()
	s.cancel()
	return s.Wait()
}

// restart stops the server and starts it again. No peer has dialled it then.
func (s *soloServer) restart() {
	s.t.Helper()
	s.stop()
	s.must(s.launch(new(soloMachine)))
}

func (s *soloServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
}

func (s *soloServer) equal(what string, got, want any) {
	s.t.Helper()
	if !reflect.DeepEqual(got, want) && fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
		s.t.Fatalf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func (*soloServer) sleep(duration time.Duration) {
	time.Sleep(duration)
	synctest.Wait()
}

// view returns the server's metrics and status.
func (s *soloServer) view() *Metrics {
	s.t.Helper()
	f, err := s.Metrics(s.t.Context())
	s.must(err)
	return f
}

// together has the server find all that the function causes at once.
func (s *soloServer) together(do func()) {
	resume := make(chan struct{})
	s.begin(func(ctx context.Context) error { return s.inLoop(ctx, func(*mainLoop) { <-resume }) })
	defer synctest.Wait()
	defer close(resume)
	do()
}

// A soloRequest is a call of the server's that may not have returned yet.
type soloRequest struct {
	s       *soloServer
	outcome string // "pending", "ok", or the error
	err     error
	cancel  func()
}

// begin makes a call in a goroutine of its own.
func (s *soloServer) begin(call func(context.Context) error) *soloRequest {
	ctx, cancel := context.WithCancel(s.t.Context())
	r := &soloRequest{s: s, outcome: "pending", cancel: func() { cancel(); synctest.Wait() }}
	go func() {
		if r.err = call(ctx); r.err != nil {
			r.outcome = r.err.Error()
		} else {
			r.outcome = "ok"
		}
	}()
	synctest.Wait()
	return r
}

func (r *soloRequest) is(outcome string) *soloRequest {
	r.s.t.Helper()
	r.s.equal("the outcome", r.outcome, outcome)
	return r
}

// becomes expects the outcome after exactly the given time.
func (r *soloRequest) becomes(outcome string, after time.Duration) {
	r.s.t.Helper()
	r.s.sleep(after - 1)
	r.is("pending")
	r.s.sleep(1)
	r.is(outcome)
}

// propose begins a command. One that starts with "traced" is sampled.
func (s *soloServer) propose(command string) *soloRequest {
	return s.begin(func(ctx context.Context) error {
		if strings.HasPrefix(command, "traced") {
			ctx = context.WithValue(ctx, soloTrace, soloTrace)
		}
		response, err := s.Propose(ctx, []byte(command))
		if err == nil && string(response) != "did "+command {
			return fmt.Errorf("the response is %.40q", response)
		}
		return err
	})
}

// read begins a read, whose function must be called if and only if it succeeds.
func (s *soloServer) read(mode raft.ReadMode) *soloRequest {
	return s.begin(func(ctx context.Context) error {
		called := false
		err := s.Read(ctx, mode, func() { called = true })
		if called != (err == nil) {
			return fmt.Errorf("the function was called: %t, and the error is %w", called, err)
		}
		return err
	})
}

// ending is the outcome of Wait.
func (s *soloServer) ending() *soloRequest {
	return s.begin(func(context.Context) error { return s.Wait() })
}

// Write takes a line of the log.
func (s *soloServer) Write(line []byte) (int, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.lines = append(s.lines, string(line))
	return len(line), nil
}

// logged expects a number of lines with a text.
func (s *soloServer) logged(times int, text string) {
	s.t.Helper()
	if all := strings.Join(s.lines, ""); strings.Count(all, text) != times {
		s.t.Fatalf("%q is not logged %d times:\n%s", text, times, all)
	}
}

var soloTrace = Trace{ID: [16]byte{1}, Parent: [8]byte{2}}

// Sampled implements [Tracer].
func (*soloServer) Sampled(ctx context.Context) Trace {
	sampled, _ := ctx.Value(soloTrace).(Trace)
	return sampled
}

// Ended implements [Tracer].
func (s *soloServer) Ended(span *Span) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.spans = append(s.spans, *span)
}

// soloTimeline describes spans by their names and their times since a start.
func soloTimeline(spans []Span, start time.Time) (lines []string) {
	for i := range spans {
		span := &spans[i]
		lines = append(lines, fmt.Sprintf("%s %v-%v", span.Name, span.Begin.Sub(start), span.End.Sub(start)))
		lines = append(lines, soloTimeline(span.Parts, start)...)
	}
	return lines
}

// recorded counts the core's inputs of a kind that are in the journals.
func (s *soloServer) recorded(kind raft.InputKind) (count int) {
	s.t.Helper()
	for _, name := range Journals(s.settings.Directory) {
		file, err := os.Open(name)
		s.must(err)
		_, _ = trace.ReplayJournal(file, func(_ *trace.Replayed, in *raft.Input, _ *raft.Effects) bool { // it may lack its end
			if in.Kind == kind {
				count++
			}
			return true
		})
		s.must(file.Close())
	}
	return count
}

// A soloClock has no jitter, and counts how often it is read. A server that never sleeps would stop virtual time.
type soloClock struct {
	bubbleClock
	reads atomic.Int64
}

func (*soloClock) Jitter(raft.Duration) raft.Duration { return 0 }

func (c *soloClock) Now() raft.Instant {
	if c.reads.Add(1) > 100_000 {
		panic("the server does not sleep")
	}
	return c.bubbleClock.Now()
}

// A soloDisk notes its operations, and reports that each sync takes soloFsync.
type soloDisk struct {
	*testDisk
	timed      chan osfile.Completion
	operations sync.Map // their kinds by their numbers
}

func newSoloDisk(directory *osfile.Directory) *soloDisk {
	d := &soloDisk{testDisk: newTestDisk(directory), timed: make(chan osfile.Completion, 64)}
	go func() {
		defer close(d.timed)
		for c := range d.testDisk.Done() {
			if kind, _ := d.operations.Load(c.Number); kind == wal.Sync {
				c.Synced = soloFsync
			}
			d.timed <- c
		}
	}()
	return d
}

func (d *soloDisk) Done() <-chan osfile.Completion { return d.timed }

func (d *soloDisk) Submit(o wal.Operation) {
	d.operations.Store(o.Number, o.Kind)
	d.testDisk.Submit(o)
}

func (d *soloDisk) release() {
	d.testDisk.release()
	synctest.Wait()
}

// syncs returns how many were submitted.
func (d *soloDisk) syncs() (count int) {
	for _, kind := range d.operations.Range {
		if kind == wal.Sync {
			count++
		}
	}
	return count
}

// A soloMachine holds the list of its commands.
type soloMachine struct {
	commands []string
	response []byte        // reused
	delay    time.Duration // of each command
	damage   statemachine.Damage
	loads    int
}

func (m *soloMachine) Apply(_ raft.Index, command []byte) []byte {
	time.Sleep(m.delay)
	m.commands = append(m.commands, string(command))
	m.response = append(append(m.response[:0], "did "...), command...)
	return m.response
}

func (m *soloMachine) Query([]byte) []byte  { return []byte(strings.Join(m.commands, " ")) }
func (m *soloMachine) SnapshotBytes() int   { return len(m.Query(nil)) }
func (m *soloMachine) Save(into []byte) int { return copy(into, m.Query(nil)) }

func (m *soloMachine) Load(from []byte) statemachine.Damage {
	if m.loads++; m.loads > 3 {
		panic("a snapshot is loaded again and again")
	}
	m.commands = slices.Collect(strings.FieldsSeq(string(from)))
	return m.damage
}

// soloCount returns how many durations were counted.
func soloCount(d *Durations) (count uint64) {
	for _, n := range d.Counts {
		count += n
	}
	return count
}
