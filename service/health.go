package service

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// healthServer implements [grpc_health_v1.HealthServer]. A server is healthy if it has a leader and has applied everything
// committed up to two seconds ago.
type healthServer struct {
	grpc_health_v1.UnimplementedHealthServer
	host *host
}

const (
	healthStaleMs  = 2000
	healthTimeout  = 2 * time.Second
	healthInterval = time.Second // between the checks for a watcher
)

func (h *healthServer) status(ctx context.Context) grpc_health_v1.HealthCheckResponse_ServingStatus {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	if err := h.host.readMachine(ctx, api.Freshness_STALE, healthStaleMs, nil); err != nil {
		return grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	return grpc_health_v1.HealthCheckResponse_SERVING
}

// Check implements [grpc_health_v1.HealthServer]. The answer is the same for all services.
func (h *healthServer) Check(ctx context.Context, _ *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	return &grpc_health_v1.HealthCheckResponse{Status: h.status(ctx)}, nil
}

// Watch implements [grpc_health_v1.HealthServer].
func (h *healthServer) Watch(_ *grpc_health_v1.HealthCheckRequest, stream grpc.ServerStreamingServer[grpc_health_v1.HealthCheckResponse]) error {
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
		case <-h.host.ended:
			return refuse(protocol.Stopped, "this server has stopped")
		case <-ticker.C:
		}
	}
}
