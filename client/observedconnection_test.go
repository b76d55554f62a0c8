package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
)

func TestAnOperatorsRequestOverALateConnectionHasAnUnknownOutcome(t *testing.T) {
	for name, send := range map[string]func(context.Context, api.ClusterClient) error{
		"a call": func(ctx context.Context, s api.ClusterClient) error {
			return errOf(s.Transfer(ctx, &api.TransferRequest{}, grpc.WaitForReady(true)))
		},
		"a stream": func(ctx context.Context, s api.ClusterClient) error {
			return errOf(s.Backup(ctx, &api.BackupRequest{}, grpc.WaitForReady(true)))
		},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			ctx, cancel := context.WithCancel(f.ctx)
			defer cancel()
			a := f.start("a")
			err := f.client("a").Cluster(ctx, func(service api.ClusterClient) error {
				defer cancel()
				a.stop()
				synctest.Wait()
				f.start("a")
				if err := send(ctx, service); err != nil {
					t.Error(err)
				}
				return status.Error(codes.Unavailable, "the answer is lost")
			})
			if failure, is := errors.AsType[*Error](err); !is || !failure.Unknown {
				t.Errorf("got %v", err)
			}
		})
	}
}
