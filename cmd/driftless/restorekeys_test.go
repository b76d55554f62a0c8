package main

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A scriptedLeader is the only server of cluster 7, until cluster 8 replaces it.
type scriptedLeader struct {
	api.UnimplementedClusterServer
	release       uint32  // 0: that of 0.6.0
	replacedAfter uint64  // this many backups and parts; 0: never
	failures      []error // of the first parts

	requests, foreignParts atomic.Uint64
}

func (l *scriptedLeader) cluster() uint64 {
	if l.replacedAfter != 0 && l.requests.Load() >= l.replacedAfter {
		return 8
	}
	return 7
}

func (l *scriptedLeader) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return &api.StatusResponse{Cluster: l.cluster(), NewestRelease: l.release}, nil
}

func (l *scriptedLeader) Backup(_ *api.BackupRequest, stream grpc.ServerStreamingServer[api.BackupResponse]) error {
	l.requests.Add(1)
	return stream.Send(&api.BackupResponse{})
}

func (l *scriptedLeader) Restore(stream grpc.ClientStreamingServer[api.RestoreRequest, api.RestoreResponse]) error {
	own := wording.ClusterName(l.cluster())
	if wanted := metadata.ValueFromIncomingContext(stream.Context(), protocol.ClusterMetadata); l.release > 0 && len(wanted) > 0 && wanted[0] != own {
		return refusalOf(protocol.WrongCluster, own)
	}
	if l.cluster() != 7 {
		l.foreignParts.Add(1)
	}
	if part := l.requests.Add(1) - 2; part < uint64(len(l.failures)) {
		return l.failures[part]
	}
	return stream.SendAndClose(&api.RestoreResponse{Restored: 1})
}

// refusalOf returns the error of a server of a cluster. Only STOPPED asks for another attempt.
func refusalOf(reason, cluster string) error {
	refused, _ := status.New(codes.FailedPrecondition, reason).WithDetails(
		&errdetails.ErrorInfo{Domain: protocol.ErrorDomain, Reason: reason, Metadata: map[string]string{protocol.ServerCluster: cluster}})
	if reason == protocol.Stopped {
		refused, _ = refused.WithDetails(&errdetails.RetryInfo{RetryDelay: durationpb.New(1)})
	}
	return refused.Err()
}

// restoreTo makes a leader the current context, and returns a command that restores three parts there.
func (u *user) restoreTo(leader *scriptedLeader) string {
	u.Helper()
	backup, file := kv.New(1), filepath.Join(u.home, "backup")
	for i := range 3 {
		command, _ := kv.Put(strconv.Itoa(i), make([]byte, operator.PartBytes))
		backup.Apply(1, command)
	}
	if err := os.WriteFile(file, operator.EncodeBackup(backup), 0o600); err != nil {
		u.Fatal(err)
	}
	u.mustRun("context add scripted " + scripted.Serve(u.T, leader))
	return "cluster restore --timeout 1m " + file
}

func TestARestorePutsNothingIntoAClusterThatReplacesTheOneThatItChecked(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, leader := range []*scriptedLeader{{replacedAfter: 1}, {replacedAfter: 2}, {release: 2, replacedAfter: 1}, {release: 2, replacedAfter: 2}} {
		u := newUser(t)
		if code, _, said := u.run(u.restoreTo(leader)); code != cli.ExitUnknown || leader.foreignParts.Load() != 0 {
			t.Errorf("release %d, replaced after %d requests: %d parts got there; exit code %d, %s", leader.release, leader.replacedAfter, leader.foreignParts.Load(), code, said)
		}
	}
}

func TestARestoreReportsNoEffectOnlyIfNoKeyCanHaveBeenPut(t *testing.T) {
	t.Parallel()
	full, stopped := refusalOf(protocol.QuotaExceeded, ""), refusalOf(protocol.Stopped, "")
	for name, c := range map[string]struct {
		leader *scriptedLeader
		want   int
	}{
		"refused":                     {&scriptedLeader{release: 2, failures: []error{full}}, cli.ExitRefused},
		"a forwarding server stopped": {&scriptedLeader{release: 2, failures: []error{stopped, full}}, cli.ExitUnknown},
		"refused by 0.6.0":            {&scriptedLeader{failures: []error{full}}, cli.ExitUnknown},
	} {
		u := newUser(t)
		if code, _, said := u.run(u.restoreTo(c.leader)); code != c.want {
			t.Errorf("%s: exit code %d, want %d: %s", name, code, c.want, said)
		}
	}
}

func TestARestoreHasAnUnknownOutcomeIfAnUploadMayStillArrive(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	reset := status.Error(codes.Unavailable, "reset")
	for _, failures := range [][]error{nil, {reset}, {refusalOf(protocol.Stopped, "")}, {reset, refusalOf(protocol.QuotaExceeded, "")}} {
		u := newUser(t)
		code, _, said := u.run(u.restoreTo(&scriptedLeader{release: 2, failures: failures}))
		if lost := failures != nil; (code == cli.ExitUnknown) != lost || strings.Contains(said, "still delivers") != lost {
			t.Errorf("after %v: exit code %d, %s", failures, code, said)
		}
	}
}
