package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

// A FinalizeResult is the output of `cluster finalize-upgrade`.
type FinalizeResult struct {
	Release        uint32 `json:"release"`                   // the cluster's feature level
	MachineVersion uint32 `json:"machine_version,omitempty"` // the version of a custom state machine, if above 1
}

// WriteText writes the result for people.
func (f *FinalizeResult) WriteText(out io.Writer) {
	fmt.Fprintf(out, "Feature level %d is enabled: servers whose binaries support only lower levels can't "+
		"rejoin the cluster.\n", f.Release)
	if f.MachineVersion != 0 {
		fmt.Fprintf(out, "So is version %d of the state machine.\n", f.MachineVersion)
	}
}

// Finalize makes an upgrade final.
func (s *Session) Finalize(ctx context.Context) (*FinalizeResult, error) {
	var done FinalizeResult
	finalize := func(leader api.ClusterClient) error {
		answer, err := leader.FinalizeUpgrade(ctx, &api.FinalizeUpgradeRequest{})
		done.Release = answer.GetRelease()
		if answer.GetMachineVersion() > 1 {
			done.MachineVersion = answer.GetMachineVersion()
		}
		return err
	}
	err := s.Client.Cluster(ctx, finalize)
	// A follower with an older binary does not say who leads, so find the leader from the status.
	if status.Code(err) == codes.Unimplemented {
		err = finalizeAtLeader(ctx, s.Client, s.Target.Servers, finalize)
	}
	if err != nil {
		return nil, err
	}
	return &done, nil
}

// finalizeAtLeader asks the leader that the servers' status names.
func finalizeAtLeader(ctx context.Context, c *client.Client, servers []string, finalize func(api.ClusterClient) error) error {
	now, err := StatusOf(ctx, c, servers)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(now.Servers, func(s clusterview.Server) bool { return s.ID == now.Leader })
	if at < 0 {
		return errors.New("no leader is known: try again")
	}
	leader, err := c.Member(now.Servers[at].ClientAddress)
	if err != nil {
		return err
	}
	err = finalize(api.NewClusterClient(leader))
	if status.Code(err) == codes.Unimplemented {
		return fmt.Errorf("server %d leads, and its binary can't finalize upgrades: upgrade it first", now.Leader)
	}
	if isOutcomeUnknown(err) {
		return Partial(fmt.Errorf("the upgrade may or may not be final: %s; run the same command again", MessageOf(err)))
	}
	return err
}
