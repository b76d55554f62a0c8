package servers

import (
	"errors"
	"io"
	"net"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/driftless-raft/driftless/statemachine"
)

func hashicorp() system {
	return system{
		name:     "hashicorp/raft",
		settings: "raft-wal, batches of up to 1,024 entries; our store, our client, and our protocol in front",
		serve:    serveHashicorp,
		connect:  connectDriftless,
	}
}

const entriesMost = 1024 // that hashicorp/raft allows in one batch

func serveHashicorp(s *nodeConfig) (func() error, error) {
	machine := newReplica()
	node, end, err := startHashicorp(s, hashicorpMachine{machine})
	if err != nil {
		return nil, err
	}
	stop, err := serveAdapter(s.client(), hashicorpNode{node}, machine)
	return func() error { stop(); return end() }, err
}

func startHashicorp(s *nodeConfig, machine raft.FSM) (node *raft.Raft, end func() error, err error) {
	logger := hclog.New(&hclog.LoggerOptions{Level: hclog.Error})
	if os.Getenv(quietVariable) != "" {
		logger.SetLevel(hclog.Off)
	}
	config := raft.DefaultConfig()
	config.LocalID, config.Logger = raft.ServerID(s.peer()), logger
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = s.election, s.election, s.election
	config.MaxAppendEntries, config.BatchApplyCh = entriesMost, true
	log, err := wal.Open(s.directory, wal.WithLogger(logger))
	if err != nil {
		return nil, nil, err
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(s.directory, 1, logger)
	if err != nil {
		return nil, nil, err
	}
	address, err := net.ResolveTCPAddr("tcp", s.peer())
	if err != nil {
		return nil, nil, err
	}
	transport, err := raft.NewTCPTransportWithLogger(s.listener(), address, len(s.peers), timeout, logger)
	if err != nil {
		return nil, nil, err
	}
	var founders raft.Configuration
	for _, peer := range s.peers {
		founders.Servers = append(founders.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	if err := raft.BootstrapCluster(config, log, log, snapshots, transport, founders); err != nil {
		return nil, nil, err
	}
	node, err = raft.NewRaft(config, machine, log, log, snapshots, transport)
	if err != nil {
		return nil, nil, err
	}
	s.handOver = func() { _ = node.LeadershipTransfer().Error() } // If that fails, the others hold an election.
	s.role = func() (bool, uint64) { return node.State() == raft.Leader, node.CurrentTerm() }
	return node, func() error { return errors.Join(node.Shutdown().Error(), log.Close()) }, nil
}

// A hashicorpNode implements [replicator].
type hashicorpNode struct{ *raft.Raft }

func (n hashicorpNode) leads() bool { return n.State() == raft.Leader }

func (n hashicorpNode) propose(command []byte) (func() ([]byte, error), error) {
	future := n.Apply(command, 0)
	return func() ([]byte, error) {
		if err := future.Error(); err != nil {
			return nil, err
		}
		response, _ := future.Response().([]byte) // our replica gives nothing else
		return response, nil
	}, nil
}

func (n hashicorpNode) verify() (func() error, error) { return n.VerifyLeader().Error, nil }

// A hashicorpMachine is our store behind hashicorp/raft.
type hashicorpMachine struct{ *replica }

// Apply implements [raft.FSM].
func (m hashicorpMachine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements [raft.BatchingFSM].
func (m hashicorpMachine) ApplyBatch(logs []*raft.Log) []any {
	responses := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand {
			responses[i] = m.apply(l.Index, l.Data)
		}
	}
	m.publishView()
	return responses
}

// Snapshot implements [raft.FSM].
func (m hashicorpMachine) Snapshot() (raft.FSMSnapshot, error) {
	return hashicorpSnapshot{m.sessions.Freeze()}, nil
}

// Restore implements [raft.FSM].
func (m hashicorpMachine) Restore(from io.ReadCloser) error {
	return errors.Join(m.load(from), from.Close())
}

// A hashicorpSnapshot is a replica's state at one moment.
type hashicorpSnapshot struct{ statemachine.State }

// Persist implements [raft.FSMSnapshot].
func (s hashicorpSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := statemachine.WriteState(s.State, sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements [raft.FSMSnapshot].
func (hashicorpSnapshot) Release() {}
