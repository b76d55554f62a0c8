package service

import (
	"context"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
)

// notSampled is a trace context that asks for no spans. Without it, periodic requests would use up the other
// server's Config.TraceRate.
const notSampled = "00-00000000000000000000000000000001-0000000000000001-00"

// StatusAt returns the status of the server at a client address, over the connections and with the certificate that
// this service forwards requests with. The empty address stands for this server. It needs no leader.
func (s *Service) StatusAt(ctx context.Context, address string) (*api.StatusResponse, error) {
	if address == "" {
		return s.cluster.Status(ctx, &api.StatusRequest{})
	}
	connection, err := s.connections.at(address)
	if err != nil {
		return nil, err
	}
	return api.NewClusterClient(connection).Status(metadata.AppendToOutgoingContext(ctx, traceHeader, notSampled), &api.StatusRequest{})
}
