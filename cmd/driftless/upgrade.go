package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/apistatus"
)

// A finalizeResult is the output of `cluster finalize-upgrade`.
type finalizeResult struct {
	Release uint32 `json:"release"` // the release in force
}

func (f *finalizeResult) writeText(out io.Writer) {
	fmt.Fprintf(out, "Release %d is in force: servers with programs that support only earlier releases can't rejoin the cluster.\n", f.Release)
}

type finalizeCommand struct {
	targetCluster `embed:""`
}

// Run makes an upgrade final.
func (f *finalizeCommand) Run(s streams) error {
	return f.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		var done finalizeResult
		finalize := func(leader api.ClusterClient) error {
			answer, err := leader.FinalizeUpgrade(ctx, &api.FinalizeUpgradeRequest{})
			done.Release = answer.GetRelease()
			return err
		}
		err := c.Cluster(ctx, finalize)
		if status.Code(err) == codes.Unimplemented { // a follower with an older program does not say who leads
			err = finalizeAtLeader(ctx, c, known.Servers, finalize)
		}
		if err != nil {
			return err
		}
		return s.print(f.JSON, &done)
	})
}

// finalizeAtLeader asks the leader that the servers' status names.
func finalizeAtLeader(ctx context.Context, c *client.Client, servers []string, finalize func(api.ClusterClient) error) error {
	now, err := statusOf(ctx, c, servers)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(now.Servers, func(s serverStatus) bool { return s.ID == now.Leader })
	if at < 0 {
		return errors.New("no leader is known: try again")
	}
	leader, err := c.Member(now.Servers[at].ClientAddress)
	if err != nil {
		return err
	}
	err = finalize(api.NewClusterClient(leader))
	if status.Code(err) == codes.Unimplemented {
		return fmt.Errorf("server %d leads, and its program can't finalize upgrades: upgrade it first", now.Leader)
	}
	if isOutcomeUnknown(err) {
		return partialError{fmt.Errorf("the upgrade may or may not be final: %s; run the same command again", messageOf(err))}
	}
	return err
}

// newestReleaseOf returns the newest release that the program of a server supports. Programs up to 0.6.0
// support the first, and don't report it.
func newestReleaseOf(answer *api.StatusResponse) uint32 {
	for _, m := range answer.GetMembers() {
		if apistatus.IsFrom(answer, m) {
			return max(m.GetNewestRelease(), 1)
		}
	}
	return 1
}

// planUpgrade finds the release that all servers support, and the next step of an upgrade.
func (c *clusterStatus) planUpgrade() {
	newest, versions := c.Release, map[string]bool{}
	for i := range c.Servers {
		s := &c.Servers[i]
		newest = max(newest, s.NewestRelease)
		if s.Role != "" {
			versions[s.Version] = true
		}
		if i == 0 || s.NewestRelease < c.Supported {
			c.Supported = s.NewestRelease
		}
	}
	var older, silent []string
	for i := range c.Servers {
		switch s := &c.Servers[i]; {
		case s.Role == "":
			silent = append(silent, fmt.Sprint(s.ID))
		case s.NewestRelease < newest:
			older = append(older, fmt.Sprint(s.ID))
		}
	}
	const wayBack = "Until then every server can go back to its older program."
	switch {
	case newest == c.Release && len(versions) > 1:
		c.NextStep = "The servers run different programs: upgrade the others one by one, or go back."
	case newest == c.Release:
	case len(older) > 0:
		c.NextStep = fmt.Sprintf("Release %d needs newer programs on these servers: %s. Upgrade them one by one, or go back.", newest, strings.Join(older, ", "))
	case len(silent) > 0:
		c.NextStep = fmt.Sprintf("These servers must answer before release %d can be put in force: %s. Start them, or remove them. %s", newest, strings.Join(silent, ", "), wayBack)
	default:
		c.NextStep = fmt.Sprintf("All servers support release %d: 'driftless cluster finalize-upgrade' puts it in force. %s", newest, wayBack)
	}
}
