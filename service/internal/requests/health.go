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
	healthStaleMs  = 2000
	healthTimeout  = 2 * time.Second
	healthInterval = time.Second // between the checks for a watcher
)

func (h *healthServer) status(ctx context.Context) grpc_health_v1.HealthCheckResponse_ServingStatus {
	if !h.handler.IsHealthy(ctx) {
		return grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	return grpc_health_v1.HealthCheckResponse_SERVING
}

// Check implements [grpc_health_v1.HealthServer]. The answer is the same for all services.
func (h *healthServer) Check(
	ctx context.Context, _ *grpc_health_v1.HealthCheckRequest,
) (*grpc_health_v1.HealthCheckResponse, error) {
	return &grpc_health_v1.HealthCheckResponse{Status: h.status(ctx)}, nil
}

// Watch implements [grpc_health_v1.HealthServer].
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

// LeaderSilenceMax is for how long a server may have heard from no leader until its clients have to continue at another.
const LeaderSilenceMax = 5 * time.Second

// HearsLeader reports whether this server has heard from a leader within the last seconds.
func (h *Handler) HearsLeader(ctx context.Context) bool {
	limited, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	return h.ReadMachine(limited, api.Freshness_STALE, uint32(LeaderSilenceMax.Milliseconds()), nil) == nil
}

// IsHealthy reports whether the server has a leader, and has applied everything committed up to two seconds ago.
func (h *Handler) IsHealthy(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	return h.ReadMachine(ctx, api.Freshness_STALE, healthStaleMs, nil) == nil
}

// Health returns gRPC's service for checks of health.
func (h *Handler) Health() grpc_health_v1.HealthServer { return &healthServer{handler: h} }
