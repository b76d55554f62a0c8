package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

const clusterNumber = 7

// A runningServer is a server that runs the contract's machine, on a disk that tests control.
type runningServer struct {
	files   testFiles
	hosted  *hosting.Descriptor
	server  auditedServer
	disk    *testDisk
	machine *recordingMachine
}

// volumes holds the volume of each directory whose disk has a limited size.
var volumes sync.Map

// startServer starts a server on a directory. earlier: it supports only the previous feature level.
// Without newMachine it runs the contract's machine.
func startServer(
	directory string, earlier bool, config *Config, newMachine func() statemachine.Machine,
) (*runningServer, error) {
	registers, ledger := contract.NewMachine(), newLedger()
	if newMachine != nil {
		registers = newMachine()
	}
	s := &runningServer{server: auditedServer{ledger: ledger}, machine: &recordingMachine{Machine: registers, registers: registers, ledger: ledger}}
	config.Directory, s.files = directory, filesOf(config)
	config.LeaseReads = hasBootTime || config.host.clock != nil
	config.TrustVMClock = config.TrustVMClock || config.host.clock == nil // processes of tests may run in one
	config.Storage = wal.Options{SegmentBytes: max(config.Storage.SegmentBytes, 64<<10), Entries: 4096}
	config.Logger = slog.New(logWatcher{s.machine})
	config.host.disk = func(d *osfile.Directory) disk {
		s.disk = newTestDisk(d)
		if on, is := volumes.Load(directory); is {
			s.disk.volume, _ = on.(*volume)
		}
		return s.disk
	}
	config.StableResponses = true
	config.Version = "earlier"
	if !earlier {
		config.Version = "newest"
		config.host.newestClusterVersion = protocol.NewestFeatureLevel + 1 // a feature level without changes
	}
	var err error
	s.hosted = hosting.Describe(s.machine)
	if digester, is := registers.(statemachine.Digester); is && newMachine != nil {
		s.hosted = hosting.Describe(digestingMachine{s.machine, digester})
	}
	s.server.Server, err = New(config, s.hosted)
	return s, err
}

// identify makes an empty server an initial member, or a new member if there are no initial members.
func (s *runningServer) identify(self contract.Member, initial []contract.Member) error {
	if s.server.loop.acceptor.Identity.Load() != nil {
		return nil
	}
	identity := raft.Identity{Cluster: clusterNumber, Self: raftMember(self)}
	if len(initial) == 0 {
		return s.server.Join(context.Background(), &identity)
	}
	return s.server.Bootstrap(context.Background(), &identity, configuration(initial, nil))
}

// startSingleServer starts a server that is a cluster of its own.
func startSingleServer(t *testing.T, config *Config) *runningServer {
	t.Helper()
	leaks.Check(t)
	s, err := startServer(config.Directory, true, config, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.identify(contract.Member{Server: 1}, []contract.Member{{Server: 1}}); err != nil {
		t.Fatal(err)
	}
	return s
}

func raftMember(m contract.Member) raft.Member {
	if m == (contract.Member{}) {
		return raft.Member{}
	}
	return raft.Member{ID: raft.ID(m.Server), Incarnation: uint32(m.Life + 1)}
}

func contractMember(m raft.Member) contract.Member {
	return contract.Member{Server: int(m.ID), Life: int(m.Incarnation) - 1}
}

func configuration(voters, learners []contract.Member) *raft.Configuration {
	c := new(raft.Configuration)
	for slot, m := range append(append([]contract.Member(nil), voters...), learners...) {
		c.Members[slot] = raftMember(m)
		if slot < len(voters) {
			c.Voters |= 1 << slot
		} else {
			c.Learners |= 1 << slot
		}
	}
	return c
}

// replay replays the recordings of a server, and expects the same results.
func (f testFiles) replay(directory string) error {
	if files, err := f.glob(directory, datadir.JournalPrefix+"*"); len(files) == 0 {
		return errors.Join(fmt.Errorf("nothing was recorded in %s", directory), err)
	}
	for _, name := range f.journals(directory) {
		file, err := environment.Open(f, name)
		if err != nil {
			return err
		}
		replayed, err := trace.ReplayJournal(file, nil)
		if err != nil {
			return errors.Join(fmt.Errorf("%s, after %d inputs: %w", name, replayed.Inputs, err), file.Close())
		}
		if err := file.Close(); err != nil {
			return err
		}
	}
	return nil
}

// A recordingMachine records what the machine has applied since its start or its last snapshot.
type recordingMachine struct {
	statemachine.Machine                      // tests may wrap it
	registers            statemachine.Machine // the same, never wrapped
	ledger               *ledger
	applied              []contract.Applied
	loaded               uint64 // the index of the snapshot that was loaded last
	reportedFull         bool   // the server has said that it can't write
}

// Apply implements [statemachine.Machine].
func (r *recordingMachine) Apply(index raft.Index, command []byte) []byte {
	response := r.Machine.Apply(index, command)
	r.ledger.apply(index, command, response)
	r.applied = append(r.applied, contract.Applied{Index: uint64(index), Command: bytes.Clone(command), Response: bytes.Clone(response)})
	return response
}

// Load implements [statemachine.Machine].
func (r *recordingMachine) Load(from []byte) statemachine.Damage {
	r.applied = nil
	return r.Machine.Load(from)
}

// state returns a snapshot of the registers and sessions.
func (r *recordingMachine) state() []byte {
	saved := make([]byte, r.registers.SnapshotBytes())
	return saved[:r.registers.Save(saved)]
}

// A digestingMachine is a recordingMachine that does not hide the digest of the machine within.
type digestingMachine struct {
	*recordingMachine
	digester statemachine.Digester
}

// Digest implements [statemachine.Digester].
func (m digestingMachine) Digest() uint64 { return m.digester.Digest() }

// A logWatcher is a log handler that notes which snapshot a server has loaded, and whether its log was full for long.
type logWatcher struct{ machine *recordingMachine }

func (logWatcher) Enabled(context.Context, slog.Level) bool { return true }
func (e logWatcher) WithAttrs([]slog.Attr) slog.Handler     { return e }
func (e logWatcher) WithGroup(string) slog.Handler          { return e }
func (e logWatcher) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "loaded a snapshot" {
		r.Attrs(func(a slog.Attr) bool {
			e.machine.loaded = a.Value.Uint64() // the first says the index
			return false
		})
	}
	if r.Message == problems.FullLog.Event {
		e.machine.reportedFull = true
	}
	return nil
}

// appliedAfter returns one element for each entry in (after, through]. Entries without a command for the machine have
// none.
func (r *recordingMachine) appliedAfter(after, through uint64) []contract.Applied {
	var list []contract.Applied
	next := max(after, r.loaded) + 1
	for _, a := range r.applied {
		for ; next < a.Index; next++ {
			list = append(list, contract.Applied{Index: next})
		}
		if a.Index == next {
			list = append(list, a)
			next++
		}
	}
	for ; next <= through; next++ {
		list = append(list, contract.Applied{Index: next})
	}
	return list
}

// status returns the server's status in the contract's terms.
func (s *runningServer) status() (contract.Status, error) {
	own, err := s.server.Status(context.Background())
	return contractStatus(&own), err
}

// withMachine is inLoop for a function that uses the machine, which the stand-in must not run during a slow call.
func (s *runningServer) withMachine(do func(*mainLoop)) error {
	call := &loopCall{waitingCaller: newCaller(), usesMachine: true, run: do}
	return s.server.wait(context.Background(), event{action: call}, &call.waitingCaller, false)
}

// appliedAfter returns what the machine has applied after an index.
func (s *runningServer) appliedAfter(after uint64) ([]contract.Applied, error) {
	var list []contract.Applied
	err := s.withMachine(func(m *mainLoop) { list = s.machine.appliedAfter(after, uint64(m.state.Applied)) })
	return list, err
}

// contractStatus translates a status into the contract's terms.
func contractStatus(own *Status) contract.Status {
	role := map[raft.Role]contract.Role{
		raft.Follower: contract.Follower, raft.PreCandidate: contract.Candidate, raft.Candidate: contract.Candidate,
		raft.Leader: contract.Leader, raft.Stopped: contract.Stopped,
	}
	status := contract.Status{
		Member: contractMember(own.Identity.Self), Role: role[own.Role], Term: uint64(own.Term), Leader: int(own.Leader.ID),
		First: uint64(own.First), Last: uint64(own.Last), Commit: uint64(own.Commit), Applied: uint64(own.Applied), Settled: own.Settled,
	}
	for i := range own.Members {
		m := &own.Members[i]
		if m.Voter {
			status.Voters = append(status.Voters, contractMember(m.Member))
		}
		if m.Outgoing {
			status.Outgoing = append(status.Outgoing, contractMember(m.Member))
		}
		if m.Learner {
			status.Learners = append(status.Learners, contractMember(m.Member))
		}
	}
	return status
}

// execute carries out a request.
func (s *runningServer) execute(r *contract.Request) ([]byte, error) {
	ctx, record, server := context.Background(), s.machine, s.server
	switch r.Kind {
	case contract.Propose:
		return server.Propose(ctx, r.Body)
	case contract.Read:
		var answer []byte
		mode := [...]raft.ReadMode{raft.Linearizable, raft.Lease, raft.Stale}[r.Mode]
		err := server.Read(ctx, mode, func() { answer = bytes.Clone(record.Query(r.Body)) })
		return answer, err
	case contract.Change:
		return nil, server.Change(ctx, configuration(r.Voters, r.Learners))
	case contract.Transfer:
		return nil, server.Transfer(ctx, raftMember(r.Target))
	case contract.Compact:
		return nil, server.Compact(ctx)
	}
	return nil, errors.ErrUnsupported
}

// contractReply translates an answer into the contract's terms.
func contractReply(body []byte, err error) contract.Reply {
	var refused *Error
	switch {
	case err == nil:
		return contract.Reply{Outcome: contract.Done, Body: body}
	case !errors.As(err, &refused) || refused.Unknown:
		return contract.Reply{Outcome: contract.Unknown, Text: err.Error()}
	}
	reasons := map[raft.Code]contract.Reason{
		raft.NotLeader: contract.NotLeader, raft.NoLeader: contract.NotLeader, raft.NoRoom: contract.Busy,
		raft.TooMuchUncommitted: contract.Busy, raft.Transferring: contract.Busy, raft.ChangePending: contract.ChangePending,
		raft.TermNotCommitted: contract.Busy, raft.NotCaughtUp: contract.NotCaughtUp, raft.NotVoter: contract.NotMember,
		raft.SnapshotPinned: contract.Busy, raft.SnapshotPending: contract.Busy, raft.SnapshotOutOfRange: contract.Busy,
		raft.NoLease: contract.NoLease,
	}
	reply := contract.Reply{Outcome: contract.Refused, Reason: reasons[refused.Code], Text: err.Error(), Leader: int(refused.Leader)}
	switch {
	case errors.Is(err, ErrSuperseded):
		reply.Reason = contract.Superseded
	case errors.Is(err, ErrNothingToCompact):
		reply.Reason = contract.NothingToDo
	}
	return reply
}
