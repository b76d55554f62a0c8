package servers

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/platform/gctuning"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func driftless() system {
	return system{
		name:     "driftless",
		settings: "as shipped; writes are in sessions, so exactly once",
		serve:    serveDriftless,
		connect:  connectDriftless,
		follow:   connectDriftless,
		dial:     dialDriftless,
		leader:   leaderOfDriftless,
		snapshot: snapshotsOfDriftless,
	}
}

// unary is ours with a call of gRPC's for each request, as etcd's client has it, to tell what our
// client's pipeline brings.
func unary() system {
	s := driftless()
	s.name, s.settings, s.connect = "driftless, unary", "a call of gRPC's for each request, and no sessions", connectUnary
	return s
}

// withoutRecorder is ours without its flight recorder, to tell what that costs.
func withoutRecorder() system {
	s := driftless()
	s.name, s.settings, s.journal = "driftless, unrecorded", "without the flight recorder", -1
	return s
}

func serveDriftless(s *nodeConfig) (func() error, error) {
	return serveDriftlessWith(s, &service.Config{})
}

func serveDriftlessWith(s *nodeConfig, c *service.Config) (func() error, error) {
	node, err := startDriftless(s, c)
	if err != nil {
		return nil, err
	}
	unlimited := gctuning.Limit() // as `driftless serve` has it
	return func() error {
		defer unlimited()
		return node.Close(context.Background())
	}, nil
}

// startDriftless starts a node and, if it is a new one, creates the cluster with it. It completes the configuration.
func startDriftless(s *nodeConfig, c *service.Config) (*service.Service, error) {
	c.Address, c.Server = s.client(), *configOfDriftless(s)
	node, err := service.New(c)
	if err != nil {
		return nil, err
	}
	s.role = func() (bool, uint64) {
		status, _ := node.Server().Status(context.Background()) // a server that has ended has no role
		return status.Role == raft.Leader, uint64(status.Term)
	}
	return node, createDriftless(s, node.Server())
}

func configOfDriftless(s *nodeConfig) *server.Config {
	c := &server.Config{
		Directory: s.directory, Address: s.listener(), Advertise: s.peer(), Peers: map[raft.ID]string{},
		JournalBytes: s.journal, Logger: slog.New(slog.DiscardHandler), // The faults are deliberate, and would bury the results.
	}
	for i, address := range s.peers {
		c.Peers[raft.ID(i+1)] = address
	}
	if s.election > 0 {
		c.ElectionTimeout, c.Heartbeat = s.election, heartbeat
	}
	return c
}

// createDriftless creates the cluster, unless the node belongs to it already.
func createDriftless(s *nodeConfig, node *server.Server) error {
	ctx := context.Background()
	status, err := node.Status(ctx)
	if err != nil || status.Identity.Cluster != 0 {
		return err
	}
	founders := raft.Configuration{Voters: 1<<len(s.peers) - 1}
	for i := range s.peers {
		founders.Members[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: 1}
	}
	return node.Bootstrap(ctx, &raft.Identity{Cluster: 1, Self: founders.Members[s.number-1]}, &founders)
}

// driftlessStore is our client. One is for all callers.
type driftlessStore struct{ *client.Client }

func connectDriftless(addresses []string) (store, error) {
	c, err := client.New(&client.Config{Servers: addresses})
	return driftlessStore{c}, err
}

func (s driftlessStore) put(ctx context.Context, key string, value []byte) error {
	_, err := s.Put(ctx, key, value)
	return err
}

func (s driftlessStore) putAll(ctx context.Context, keys []string, value []byte) error {
	return putEach(ctx, s, keys, value)
}

func (s driftlessStore) get(ctx context.Context, key string) (int, error) {
	item, _, err := s.Get(ctx, key, client.Linearizable)
	return len(item.Value), err
}

func (s driftlessStore) close() error { return s.Close() }

// unaryStore is a connection to the leader.
type unaryStore struct {
	*grpc.ClientConn
	values api.KeyValueClient
}

func dialDriftless(address string) (store, error) {
	connection, err := connectOnce(address)
	return unaryStore{connection, api.NewKeyValueClient(connection)}, err
}

func connectUnary(addresses []string) (store, error) {
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		for _, address := range addresses {
			s, err := dialDriftless(address)
			if err != nil {
				return nil, err
			}
			if s.put(context.Background(), names[0], nil) == nil {
				return s, nil
			}
			if err := s.close(); err != nil {
				return nil, err
			}
		}
	}
	return nil, errors.New("no server takes a value")
}

func (s unaryStore) put(ctx context.Context, key string, value []byte) error {
	_, err := s.values.Put(ctx, &api.PutRequest{Key: key, Value: value})
	return err
}

func (s unaryStore) putAll(ctx context.Context, keys []string, value []byte) error {
	return putEach(ctx, s, keys, value)
}

func (s unaryStore) get(ctx context.Context, key string) (int, error) {
	answer, err := s.values.Get(ctx, &api.GetRequest{Key: key})
	return len(answer.GetItem().GetValue()), err
}

func (s unaryStore) close() error { return s.Close() }
