package requests

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// healthServer implements [grpc_health_v1.HealthServer].
type healthServer struct {
	grpc_health_v1.UnimplementedHealthServer
	handler *Handler
}

const (
	// healthStaleMs is how far a healthy server may lag behind the commits of its cluster, in milliseconds.
	healthStaleMs = 2000
	// healthTimeout is how long a check waits for its read.
	healthTimeout = 2 * time.Second
	// healthInterval is the time between two checks for a client that watches the server's health.
	healthInterval = time.Second
)

func (h *healthServer) status(ctx context.Context) grpc_health_v1.HealthCheckResponse_ServingStatus {
	if !h.handler.IsHealthy(ctx) {
		return grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	return grpc_health_v1.HealthCheckResponse_SERVING
}

// Check implements [grpc_health_v1.HealthServer]. The status is the same whichever service the request names.
func (h *healthServer) Check(
	ctx context.Context, _ *grpc_health_v1.HealthCheckRequest,
) (*grpc_health_v1.HealthCheckResponse, error) {
	return &grpc_health_v1.HealthCheckResponse{Status: h.status(ctx)}, nil
}

// Watch implements [grpc_health_v1.HealthServer]. It sends the present status, and then each change of the status.
func (h *healthServer) Watch(
	_ *grpc_health_v1.HealthCheckRequest, stream grpc.ServerStreamingServer[grpc_health_v1.HealthCheckResponse],
) error {
	ctx := stream.Context()
	ticker := time.NewTicker(healthInterval)
	defer ticker.Stop()
	sent := grpc_health_v1.HealthCheckResponse_UNKNOWN
	for {
		if status := h.status(ctx); status != sent && ctx.Err() == nil {
			if err := stream.Send(&grpc_health_v1.HealthCheckResponse{Status: status}); err != nil {
				return err
			}
			sent = status
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-h.handler.ended:
			return apierror.New(protocol.Stopped, "this server has stopped")
		case <-ticker.C:
		}
	}
}

// LeaderSilenceMax is how long a server may be out of touch with a leader before its clients have to continue at
// another server.
const LeaderSilenceMax = 5 * time.Second

// HearsLeader reports whether this server has been in touch with a leader within [LeaderSilenceMax]. It finds out by a
// read with that staleness bound, for which it may wait up to two seconds. It returns false if the context ends first.
func (h *Handler) HearsLeader(ctx context.Context) bool {
	limited, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	return h.ReadMachine(limited, api.Freshness_STALE, uint32(LeaderSilenceMax.Milliseconds()), nil) == nil
}

// IsHealthy reports whether the server has a leader, and has applied everything that was committed up to two seconds
// ago. It may wait up to two seconds to find out.
func (h *Handler) IsHealthy(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	return h.ReadMachine(ctx, api.Freshness_STALE, healthStaleMs, nil) == nil
}

// Health returns the standard gRPC health service, which reports the result of [Handler.IsHealthy].
func (h *Handler) Health() grpc_health_v1.HealthServer { return &healthServer{handler: h} }
