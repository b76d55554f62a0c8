package servers

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

func etcd() system {
	return system{
		name:     "etcd",
		settings: "quota 8 GiB, no compaction; its client talks to the leader alone",
		serve:    serveEtcd,
		connect:  connectEtcd,
		follow:   followEtcd,
		dial:     dialEtcd,
		leader:   leaderOfEtcd,
		snapshot: snapshotOfEtcd,
	}
}

func serveEtcd(s *nodeConfig) (func() error, error) { return serveEtcdWith(s, configOfEtcd(s)) }

func configOfEtcd(s *nodeConfig) *embed.Config {
	config := embed.NewConfig()
	config.Name, config.Dir = fmt.Sprint("n", s.number), s.directory
	config.LogLevel = "fatal" // it calls it an error when its listeners are closed
	if s.election > 0 {
		config.TickMs, config.ElectionMs = uint(heartbeat.Milliseconds()), uint(s.election.Milliseconds())
	}
	config.QuotaBackendBytes = 8 << 30
	peer, client := url.URL{Scheme: "http", Host: s.peer()}, url.URL{Scheme: "http", Host: s.client()}
	config.ListenPeerUrls, config.AdvertisePeerUrls = []url.URL{{Scheme: "http", Host: s.listener()}}, []url.URL{peer}
	config.ListenClientUrls, config.AdvertiseClientUrls = []url.URL{client}, []url.URL{client}
	var members []string
	for i, address := range s.peers {
		members = append(members, fmt.Sprintf("n%d=http://%s", i+1, address))
	}
	config.InitialCluster = strings.Join(members, ",")
	return config
}

func serveEtcdWith(s *nodeConfig, config *embed.Config) (func() error, error) {
	node, err := embed.StartEtcd(config)
	if err != nil {
		return nil, err
	}
	s.role = func() (bool, uint64) { return node.Server.Leader() == node.Server.MemberID(), node.Server.Term() }
	select {
	case <-node.Server.ReadyNotify():
	case err := <-node.Err():
		return nil, err
	}
	return func() error { node.Close(); return nil }, nil
}

// etcdStore is etcd's client. One is for all callers: more connections took it more of the
// processor, and more time.
type etcdStore struct{ *clientv3.Client }

func connectEtcd(addresses []string) (store, error) {
	leader, err := leaderOfEtcd(addresses)
	if err != nil {
		return nil, err
	}
	return dialEtcd(leader)
}

func dialEtcd(address string) (store, error) {
	c, err := clientOfEtcd(address)
	return etcdStore{c}, err
}

// connectAllEtcd returns the client as programs usually have it: it sends to all servers in turn.
func connectAllEtcd(addresses []string) (store, error) {
	c, err := clientOfEtcd(addresses...)
	return etcdStore{c}, err
}

func clientOfEtcd(addresses ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: addresses, DialOptions: []grpc.DialOption{withFastReconnect()}, Logger: zap.NewNop()})
}

func (s etcdStore) put(ctx context.Context, key string, value []byte) error {
	_, err := s.Put(ctx, key, string(value))
	return err
}

func (s etcdStore) putAll(ctx context.Context, keys []string, value []byte) error {
	var puts []clientv3.Op
	for _, key := range keys {
		puts = append(puts, clientv3.OpPut(key, string(value)))
	}
	_, err := s.Txn(ctx).Then(puts...).Commit()
	return err
}

func (s etcdStore) get(ctx context.Context, key string) (int, error) {
	answer, err := s.Get(ctx, key)
	if err != nil || len(answer.Kvs) == 0 {
		return 0, err
	}
	return len(answer.Kvs[0].Value), nil
}

func (s etcdStore) close() error { return s.Close() }
