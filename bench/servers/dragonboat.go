package servers

import (
	"errors"
	"fmt"
	"io"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	dragonmachine "github.com/lni/dragonboat/v4/statemachine"

	"github.com/driftless-raft/driftless/statemachine"
)

func dragonboatSystem() system {
	return system{
		name:     "dragonboat",
		settings: "its log tan, with its default buffers of 2 GiB, which make its garbage collections rare; our store, our client, and our protocol in front",
		serve:    serveDragonboat,
		connect:  connectDriftless,
	}
}

const (
	shard              = 1       // the one group of three
	snapshotEntries    = 100_000 // after which it takes a snapshot
	entriesForLaggards = 10_000  // that stay in its log then, as in ours
)

func serveDragonboat(s *nodeConfig) (func() error, error) {
	for _, part := range []string{"config", "dragonboat", "logdb", "raft", "rsm", "tan", "transport", "utils"} {
		logger.GetLogger(part).SetLevel(logger.ERROR)
	}
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: s.directory, RaftAddress: s.peer(), RTTMillisecond: uint64(heartbeat.Milliseconds()),
		Expert: config.ExpertConfig{LogDBFactory: tan.Factory},
	})
	if err != nil {
		return nil, err
	}
	founders := map[uint64]dragonboat.Target{}
	for i, address := range s.peers {
		founders[uint64(i+1)] = address
	}
	machine := newReplica()
	create := func(uint64, uint64) dragonmachine.IConcurrentStateMachine { return dragonboatMachine{machine} }
	if err := host.StartConcurrentReplica(founders, false, create, config.Config{
		ShardID: shard, ReplicaID: uint64(s.number), CheckQuorum: true, PreVote: true,
		HeartbeatRTT: 1, ElectionRTT: uint64(electionTimeout / heartbeat),
		SnapshotEntries: snapshotEntries, CompactionOverhead: entriesForLaggards,
	}); err != nil {
		return nil, err
	}
	stop, err := serveAdapter(s.client(), dragonboatNode{host, host.GetNoOPSession(shard), uint64(s.number)}, machine)
	if err != nil {
		return nil, err
	}
	return func() error {
		stop()
		host.Close()
		return nil
	}, nil
}

// A dragonboatNode implements [replicator].
type dragonboatNode struct {
	*dragonboat.NodeHost
	session *client.Session // none: sessions are our store's
	number  uint64
}

func (n dragonboatNode) leads() bool {
	leader, _, known, err := n.GetLeaderID(shard)
	return err == nil && known && leader == n.number
}

func (n dragonboatNode) propose(command []byte) (func() ([]byte, error), error) {
	request, err := n.Propose(n.session, command, timeout)
	return func() ([]byte, error) {
		result, err := await(request)
		return result.Data, err
	}, err
}

func (n dragonboatNode) verify() (func() error, error) {
	request, err := n.ReadIndex(shard, timeout)
	return func() error {
		_, err := await(request)
		return err
	}, err
}

// await waits for dragonboat, and lets it use the request's memory again.
func await(request *dragonboat.RequestState) (dragonmachine.Result, error) {
	done := <-request.AppliedC()
	request.Release()
	if !done.Completed() {
		return dragonmachine.Result{}, errors.New("dragonboat has not done what it was asked")
	}
	return done.GetResult(), nil
}

// A dragonboatMachine is our store behind dragonboat.
type dragonboatMachine struct{ *replica }

// Update implements [dragonmachine.IConcurrentStateMachine].
func (m dragonboatMachine) Update(entries []dragonmachine.Entry) ([]dragonmachine.Entry, error) {
	for i := range entries {
		entries[i].Result.Data = m.apply(entries[i].Index, entries[i].Cmd)
	}
	m.publishView()
	return entries, nil
}

// Lookup implements [dragonmachine.IConcurrentStateMachine]. The adapter reads the replica's view.
func (dragonboatMachine) Lookup(any) (any, error) { return nil, errors.ErrUnsupported }

// PrepareSnapshot implements [dragonmachine.IConcurrentStateMachine].
func (m dragonboatMachine) PrepareSnapshot() (any, error) { return m.sessions.Freeze(), nil }

// SaveSnapshot implements [dragonmachine.IConcurrentStateMachine].
func (dragonboatMachine) SaveSnapshot(prepared any, to io.Writer, _ dragonmachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	state, is := prepared.(statemachine.State)
	if !is {
		return fmt.Errorf("dragonboat wants to save a %T", prepared)
	}
	return statemachine.WriteState(state, to)
}

// RecoverFromSnapshot implements [dragonmachine.IConcurrentStateMachine].
func (m dragonboatMachine) RecoverFromSnapshot(from io.Reader, _ []dragonmachine.SnapshotFile, _ <-chan struct{}) error {
	return m.load(from)
}

// Close implements [dragonmachine.IConcurrentStateMachine].
func (dragonboatMachine) Close() error { return nil }
