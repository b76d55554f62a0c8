package servers

import (
	"context"
	"crypto/tls"
	"errors"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
)

// etcd's client notices a dead server only with a keepalive. These are the times that Kubernetes gives it.
const etcdKeepAliveTime, etcdKeepAliveTimeout = 30 * time.Second, 10 * time.Second

func etcdForFleet() fleetSystem {
	return fleetSystem{
		system: system{name: "etcd, fleet", serve: serveEtcdWithTLS, prepare: prepareFleet},
		label:  "etcd", newClient: newEtcdClient, newWriter: newEtcdWriter,
	}
}

func serveEtcdWithTLS(node *nodeConfig) (func() error, error) {
	config, files := configOfEtcd(node), fleetCertificates(filepath.Dir(node.directory))
	config.ListenClientUrls[0].Scheme, config.AdvertiseClientUrls[0].Scheme = "https", "https"
	secure := &config.ClientTLSInfo
	secure.CertFile, secure.KeyFile = files.file(serverName), files.file(serverName)
	secure.TrustedCAFile, secure.ClientCertAuth = files.file("authority"), true
	// etcd recommends a separate port for HTTP, because with TLS it would otherwise serve gRPC through net/http.
	config.ListenClientHttpUrls, config.EnableGRPCGateway = []url.URL{{Scheme: "https", Host: node.admin()}}, false
	return serveEtcdWith(node, config)
}

func newEtcdWriter(address string, secure *tls.Config) (store, error) {
	c, err := clientv3.New(clientv3.Config{
		Endpoints: []string{address}, TLS: secure, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{withProbeReconnect()},
	})
	return etcdStore{c}, err
}

func newEtcdClient(config *fleetClientConfig) (fleetClient, error) {
	c, err := clientv3.New(clientv3.Config{
		Endpoints: config.addresses, TLS: config.tls, Logger: zap.NewNop(),
		DialKeepAliveTime: etcdKeepAliveTime, DialKeepAliveTimeout: etcdKeepAliveTimeout,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(config.counts.dial)},
	})
	if config.lock == "" {
		return &etcdWatcher{Client: c, config: config}, err
	}
	return &etcdHolder{Client: c, config: config}, err
}

type etcdWatcher struct {
	*clientv3.Client
	markerView
	config *fleetClientConfig
}

// work does what our mirror does: it reads the prefix, and watches after the revision of that read.
func (w *etcdWatcher) work(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	read, err := w.Get(ctx, watchedPrefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	for _, item := range read.Kvs {
		w.see(item.Value)
	}
	for response := range w.Watch(ctx, watchedPrefix, clientv3.WithPrefix(), clientv3.WithRev(read.Header.Revision+1)) {
		for _, event := range response.Events {
			w.see(event.Kv.Value)
		}
	}
	w.config.counts.lost.Add(1)
	return errors.New("the watch has ended")
}

type etcdHolder struct {
	*clientv3.Client
	config   *fleetClientConfig
	renewals atomic.Int64 // with the acquisitions
}

func (h *etcdHolder) work(ctx context.Context) error {
	session, err := concurrency.NewSession(h.Client,
		concurrency.WithTTL(int(lockTTL.Seconds())), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer h.revoke(ctx, session)
	if err := concurrency.NewMutex(session, h.config.lock).Lock(ctx); err != nil {
		return err
	}
	// A second channel for the session's lease gets the same responses, and causes no further requests.
	responses, err := h.KeepAlive(session.Ctx(), session.Lease())
	if err != nil {
		return err
	}
	h.renewals.Add(1)
	for range responses {
		h.renewals.Add(1)
	}
	h.config.counts.lost.Add(1)
	return nil
}

// revoke frees a session's lock. A new leader extends all leases, so the holder would otherwise wait for its own key.
func (h *etcdHolder) revoke(ctx context.Context, session *concurrency.Session) {
	for session.Orphan(); ctx.Err() == nil; pauseAfterFailure(ctx) {
		_, err := h.Revoke(ctx, session.Lease())
		var failure interface{ Code() codes.Code }
		if err == nil || errors.As(err, &failure) && failure.Code() == codes.NotFound {
			return
		}
	}
}

func (h *etcdHolder) expect(int64) func() bool {
	before := h.renewals.Load()
	return func() bool { return h.renewals.Load() > before }
}
