package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/register"
)

// memberSource is the folder of a small program that runs one server with package server.
const memberSource = "internal/harness/memberprocess"

// invitations checks that the current Server.Invite works in a cluster with released servers, which run as separate
// processes.
func (comp *comparison) invitations(ctx context.Context) error {
	if slices.Contains([]string{"0.6.0", "0.7.0"}, comp.old.name) {
		return nil // A new cluster's feature level is too high for these releases.
	}
	comp.logf("invitations")
	c := &libraryCluster{folder: filepath.Join(comp.folder, "invitations")}
	c.program = filepath.Join(c.folder, "member")
	if err := comp.old.buildWithOwnLibrary(ctx, comp.new.source, memberSource, ".", c.program); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer c.stop(ctx)
	defer cancel() // This runs before stop, so that no server waits to transfer its leadership.
	first, err := c.startNew(1)
	if err != nil {
		return err
	}
	if err := first.BootstrapAlone(ctx, 1); err != nil {
		return err
	}
	comp.recordError("its empty server refuses an invitation in words", c.inviteOld(ctx, first))
	comp.recordError("an invited server works beside its member, and under it as the leader", c.inviteBesideOld(ctx, first))
	return nil
}

// A libraryCluster has today's servers in this process, and a release's servers in processes of their own.
type libraryCluster struct {
	folder, program string
	servers         []*server.Server
	processes       []*exec.Cmd
}

func (c *libraryCluster) startNew(id raft.ID) (*server.Server, error) {
	config := server.Config{Directory: filepath.Join(c.folder, fmt.Sprint("new", id)), Address: "127.0.0.1:0", JoinAs: id}
	s, err := server.New(&config, new(register.Machine))
	if err == nil {
		c.servers = append(c.servers, s)
	}
	return s, err
}

// startOld starts a released server in a new process, and returns its address. The server prepares to join the given
// cluster as the member id. If cluster is 0, the server stays empty.
func (c *libraryCluster) startOld(ctx context.Context, cluster uint64, id raft.ID) (address string, _ error) {
	process := exec.CommandContext(ctx, c.program, filepath.Join(c.folder, fmt.Sprint("old", id)), fmt.Sprint(cluster), fmt.Sprint(id))
	process.Stderr = os.Stderr
	_, noInput := process.StdinPipe() // The process runs for as long as its input is open.
	printed, noOutput := process.StdoutPipe()
	if err := errors.Join(noInput, noOutput, process.Start()); err != nil {
		return "", err
	}
	c.processes = append(c.processes, process)
	_, err := fmt.Fscanln(printed, &address)
	return address, err
}

// stop closes all servers, and waits for the processes to exit. The context must already be cancelled, because its
// cancellation is what kills the processes.
func (c *libraryCluster) stop(ended context.Context) {
	for _, s := range c.servers {
		_ = s.Close(ended) // The checks are over, so an error no longer matters.
	}
	for _, process := range c.processes {
		_ = process.Wait() // An error is expected, because the process was killed.
	}
}

func (c *libraryCluster) inviteOld(ctx context.Context, leader *server.Server) error {
	address, err := c.startOld(ctx, 0, 9)
	if err != nil {
		return err
	}
	err = leader.Invite(ctx, 9, address)
	if refused, is := errors.AsType[*server.Error](err); !is || refused.Unknown || !strings.Contains(err.Error(), "takes no invitations") {
		return fmt.Errorf("got %w, want a refusal which says that the server takes no invitations", err)
	}
	return nil
}

func (c *libraryCluster) inviteBesideOld(ctx context.Context, first *server.Server) error {
	status, err := first.Status(ctx)
	if err != nil {
		return err
	}
	old := raft.Member{ID: 2, Incarnation: 1}
	address, err := c.startOld(ctx, status.Identity.Cluster, old.ID)
	if err != nil {
		return err
	}
	invited, err := c.startNew(3)
	if err != nil {
		return err
	}
	if err := errors.Join(first.AddVoter(ctx, old, address), first.Invite(ctx, 3, invited.Address())); err != nil {
		return err
	}
	err = proccluster.Until(ctx, "the released member does not take over", func(ctx context.Context) bool {
		_ = first.Transfer(ctx, old) // The error is ignored, because the status below shows whether the transfer has succeeded.
		now, err := invited.Status(ctx)
		return err == nil && now.Leader == old
	})
	if err != nil {
		return err
	}
	if err := invited.Invite(ctx, 1, first.Address()); !errors.Is(err, server.ErrNotLeader) {
		return fmt.Errorf("an invitation under the released leader: got %w, want ErrNotLeader", err)
	}
	// Without the first server, the released leader needs the invited server for its quorum.
	if err := first.Close(ctx); err != nil {
		return err
	}
	return invited.Read(ctx, raft.Linearizable, nil)
}
