package world

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

// BalancerHost is the IP address of the gRPC load balancers.
var BalancerHost = memhosts.Host(211)

func streamBalancerAddress(entry plan.Entry) string {
	if entry == plan.StickyStreamBalancer {
		return BalancerHost + ":7402"
	}
	return BalancerHost + ":7401"
}

// StartStreamBalancers starts two gRPC proxies, one random and one sticky, which choose a server for each stream of a connection.
func (w *World) StartStreamBalancers() (stop func()) {
	toClients, toServers := insecure.NewCredentials(), insecure.NewCredentials()
	if w.authority != nil {
		toClients = credentials.NewTLS(w.TLS(OperatorName, "*"+domain))
		toServers = credentials.NewTLS(w.TLS(ClientName))
	}
	backends, dial := map[string]*grpc.ClientConn{}, w.Dialer(w.Connect(BalancerHost))
	redials := backoff.Config{BaseDelay: 200 * time.Millisecond, Multiplier: 2, MaxDelay: time.Second}
	for _, m := range w.Machines {
		for _, host := range m.Hosts() {
			backends[host+clientPort] = Must(grpc.NewClient("passthrough:///"+host+clientPort,
				grpc.WithContextDialer(dial), grpc.WithTransportCredentials(toServers), grpc.WithStaticStreamWindowSize(1<<20),
				grpc.WithConnectParams(grpc.ConnectParams{Backoff: redials, MinConnectTimeout: 6 * time.Second}),
				grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second})))
		}
	}
	var proxies []*grpc.Server
	for _, entry := range []plan.Entry{plan.StreamBalancer, plan.StickyStreamBalancer} {
		proxy := grpc.NewServer(grpc.Creds(toClients),
			grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
			grpc.UnknownServiceHandler(func(_ any, caller grpc.ServerStream) error {
				return relay(caller, backends[w.balance(entry)])
			}))
		go proxy.Serve(w.Network.Listen(streamBalancerAddress(entry))) //nolint:errcheck // Serve returns only after Stop.
		proxies = append(proxies, proxy)
	}
	return func() {
		for _, proxy := range proxies {
			proxy.Stop()
		}
		for _, backend := range backends {
			_ = backend.Close() // The error is ignored, because World.ShutDown detects connections that stay open.
		}
	}
}

// relay forwards one stream to a server, and forwards the server's responses back to the caller.
func relay(caller grpc.ServerStream, to *grpc.ClientConn) error {
	if to == nil {
		return status.Error(codes.Unavailable, "no server is ready")
	}
	method, _ := grpc.MethodFromServerStream(caller)
	sent, _ := metadata.FromIncomingContext(caller.Context())
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(caller.Context(), sent))
	defer cancel()
	// Like HAProxy, the load balancer sends data (here, the response headers) even if the server is silent, so the client can't
	// detect a frozen server by the silence of its connection.
	time.Sleep(time.Millisecond)
	_ = caller.SendHeader(nil) // If the caller is gone, its context ends the stream anyway.
	stream, err := to.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err != nil {
		return err
	}
	go func() {
		if errors.Is(copyMessages(caller.RecvMsg, stream.SendMsg), io.EOF) {
			_ = stream.CloseSend() // CloseSend always returns nil.
		}
	}()
	err = copyMessages(stream.RecvMsg, caller.SendMsg)
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func copyMessages(receive, send func(any) error) (err error) {
	for err == nil {
		message := new(emptypb.Empty) // Empty preserves all fields as unknown fields, so it can carry any message.
		if err = receive(message); err == nil {
			err = send(message)
		}
	}
	return err
}
