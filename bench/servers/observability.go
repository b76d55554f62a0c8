package servers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service"
)

const (
	scrapeEvery = time.Second // so that each turn has some; Prometheus asks every 15 s as a rule
	followed    = 1           // request a second by the client, and one by each server: the default
)

// observed is ours as operators see it, to tell what metrics and traces cost together.
func observed() system {
	s := driftless()
	s.name = "driftless, observed"
	s.settings = fmt.Sprintf("metrics are asked for every %v, and %d request a second followed from the client through all servers", scrapeEvery, followed)
	s.serve, s.connect, s.observed = serveObserved, connectObserved, true
	return s
}

func serveObserved(s *nodeConfig) (func() error, error) {
	traces, collector, err := discardedTraces(fmt.Sprint(s.number))
	if err != nil {
		return nil, err
	}
	node, err := startDriftless(s, &service.Config{Tracing: traces, TraceRate: followed})
	if err != nil {
		return nil, err
	}
	shown, err := admin.New(&admin.Config{Server: node.Server(), Address: s.admin()})
	if err != nil {
		return nil, err
	}
	return func() error {
		ctx := context.Background()
		err := errors.Join(node.Close(ctx), shown.Close(ctx), traces.Shutdown(ctx))
		collector.Stop()
		return err
	}, nil
}

// observedStore is our client, which begins traces.
type observedStore struct {
	driftlessStore
	traces    *sdktrace.TracerProvider
	collector *grpc.Server
}

func connectObserved(addresses []string) (store, error) {
	traces, collector, err := discardedTraces("client")
	if err != nil {
		return nil, err
	}
	c, err := client.New(&client.Config{Servers: addresses, Tracing: traces, TraceRate: followed})
	return observedStore{driftlessStore{c}, traces, collector}, err
}

func (s observedStore) close() error {
	err := errors.Join(s.driftlessStore.close(), s.traces.Shutdown(context.Background()))
	s.collector.Stop()
	return err
}

// discardedTraces makes traces and sends them to a collector, as to one on another machine: what
// it would do with them costs nothing here.
func discardedTraces(name string) (*sdktrace.TracerProvider, *grpc.Server, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	collector := grpc.NewServer(grpc.ForceServerCodecV2(emptyMessage{}), grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		return errors.Join(stream.RecvMsg(nil), stream.SendMsg(nil))
	}))
	go func() { _ = collector.Serve(listener) }() // until it is stopped
	traces, err := admin.Traces(context.Background(), &admin.TracesConfig{Collector: "http://" + listener.Addr().String(), Server: name})
	return traces, collector, err
}

// emptyMessage is what all messages say.
type emptyMessage struct{}

// Marshal implements [encoding.CodecV2].
func (emptyMessage) Marshal(any) (mem.BufferSlice, error) { return nil, nil }

// Unmarshal implements [encoding.CodecV2].
func (emptyMessage) Unmarshal(mem.BufferSlice, any) error { return nil }

// Name implements [encoding.CodecV2].
func (emptyMessage) Name() string { return "proto" }

// scrape asks all nodes for their metrics again and again, as Prometheus does, until it is
// stopped: there is no scrape while other systems have their turns.
func (c *cluster) scrape() (stop func() error) {
	if !c.observed {
		return func() error { return nil }
	}
	ctx, cancel := context.WithCancel(context.Background())
	failures := make([]error, nodes)
	var tasks sync.WaitGroup
	for i, address := range c.admins {
		tasks.Go(func() {
			for clock := time.NewTicker(scrapeEvery); failures[i] == nil; {
				select {
				case <-ctx.Done():
					clock.Stop()
					return
				case <-clock.C:
					failures[i] = scrapeOnce("http://" + address + "/metrics")
				}
			}
		})
	}
	return func() error {
		cancel()
		tasks.Wait()
		return errors.Join(failures...)
	}
}

func scrapeOnce(url string) error {
	request, err := http.NewRequest(http.MethodGet, url, http.NoBody)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "application/openmetrics-text; version=1.0.0")
	request.Header.Set("Accept-Encoding", "gzip") // it is not unpacked here
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, response.Body)
	if response.StatusCode != http.StatusOK {
		err = errors.Join(err, fmt.Errorf("%s: %s", url, response.Status))
	}
	return errors.Join(err, response.Body.Close())
}
