package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// A step is something that happens to a cluster, or that its operator does.
type step struct {
	name        string
	description string // SERVER stands for the server that the step is done to
	restartsAll bool
	do          func(r *run, ctx context.Context, n *node) error
}

// upgrade is the first step of a run that begins with an older program. It can't be repeated once it is final.
var upgrade = step{"upgrade", "upgraded all servers, took one back and forth, finalized", true, (*run).upgrade}

// idle ends a run, and fills the time when no other step is possible.
var idle = step{"idle", "only checked", false, func(*run, context.Context, *node) error { return nil }}

var steps = []step{
	{"rolling_restart", "restarted each server with the same program", true, (*run).restartEach},
	{"restore", "held writers, took a backup, destroyed all servers, restored", true, (*run).restore},
	{"all_addresses", "stopped all servers, started them at other ports", true, (*run).moveAll},
	{"address", "restarted SERVER at other ports", false, (*run).move},
	{"certificates", "renewed all certificates without a restart", false, (*run).renew},
	{"backup", "checked a new backup and a scheduled one", false, (*run).checkBackups},
	{"transfer", "transferred leadership to server 1", false, func(r *run, ctx context.Context, _ *node) error { return r.cluster(ctx, "transfer", "1") }},
	{"replace", "destroyed SERVER with its data, replaced it", false, (*run).replace},
	{"kill", "killed SERVER, started it again", false, (*run).killAndStart},
	{"pause", "paused SERVER by SIGSTOP", false, (*run).pause},
	{"clocks", "restarted SERVER with its monotonic and boot clocks stepped", false, (*run).shiftClocks},
	{"disk_full", "filled the disk of SERVER, freed it", false, (*run).fillOne},
	{"all_disks_full", "filled all disks until writes were refused, freed them", false, (*run).fillAll},
}

// StepNames returns the names of the steps that a run repeats.
func StepNames() (names []string) {
	for _, s := range steps {
		names = append(names, s.name)
	}
	return names
}

// restart stops a server, changes its node, and waits until the cluster is healthy again.
func (r *run) restart(ctx context.Context, n *node, change func()) error {
	if err := n.Stop(ctx); err != nil {
		return err
	}
	change()
	if err := r.start(n); err != nil {
		return err
	}
	return r.awaitHealthy(ctx)
}

func (r *run) restartEach(ctx context.Context, _ *node) error {
	for _, i := range r.random.Perm(len(r.nodes)) {
		if err := r.restart(ctx, r.nodes[i], func() { r.nodes[i].program = r.Program }); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) upgrade(ctx context.Context, n *node) error {
	r.operator.Program = r.Program
	for _, program := range []string{r.Program, r.From} {
		if err := r.restart(ctx, n, func() { n.program = program }); err != nil {
			return err
		}
		if err := r.clients.awaitProgress(ctx); err != nil {
			return err
		}
	}
	if err := r.restartEach(ctx, n); err != nil {
		return err
	}
	return r.cluster(ctx, "finalize-upgrade")
}

func (n *node) move() { n.Addresses, n.other = n.other, n.Addresses }

// move changes one server's addresses. Clients must succeed before they learn the new one.
func (r *run) move(ctx context.Context, n *node) error {
	if err := r.restart(ctx, n, n.move); err != nil {
		return err
	}
	if err := r.clients.awaitProgress(ctx); err != nil {
		return err
	}
	return r.connect(ctx)
}

func (r *run) moveAll(ctx context.Context, _ *node) error {
	var peers []string
	for _, n := range r.nodes {
		if err := n.Stop(ctx); err != nil {
			return err
		}
		n.move()
		peers = append(peers, fmt.Sprintf("%d=%s", n.Number, n.PeerAddress))
	}
	for _, n := range r.nodes {
		if err := r.start(n, "--peers", strings.Join(peers, ",")); err != nil {
			return err
		}
	}
	return r.connect(ctx)
}

// startAfterProgress starts a server once clients have succeeded without it.
func (r *run) startAfterProgress(ctx context.Context, n *node) error {
	if err := r.clients.awaitProgress(ctx); err != nil {
		return err
	}
	return r.start(n)
}

func (r *run) killAndStart(ctx context.Context, n *node) error {
	if err := errors.Join(n.CheckRunning(), n.Kill()); err != nil {
		return err
	}
	return r.startAfterProgress(ctx, n)
}

func (r *run) replace(ctx context.Context, n *node) error {
	if err := n.CheckRunning(); err != nil {
		return err
	}
	return r.operator.Replace(ctx, n.Server, func(ctx context.Context) error { return r.startAfterProgress(ctx, n) })
}

// shiftClocks moves a server's clocks forward or back by up to a year. A time namespace's offsets are fixed while it is in use.
func (r *run) shiftClocks(ctx context.Context, n *node) error {
	return r.restart(ctx, n, func() { n.ahead = time.Duration(1+r.random.IntN(365*24)) * time.Hour })
}

// pause stops a server until clients have succeeded without it. When it resumes, a lease read is waiting for it.
func (r *run) pause(ctx context.Context, n *node) error {
	connection, err := r.client.Load().At(n.ClientAddress)
	if err := cmp.Or(err, r.awaitListening(ctx, n), n.Pause()); err != nil {
		return err
	}
	if err := r.clients.awaitProgress(ctx); err != nil {
		return err
	}
	key := int(r.clients.latest.Load())
	floor := r.clients.oldestAllowed()[key]
	var resuming sync.WaitGroup
	defer resuming.Wait()
	resuming.Go(func() {
		time.Sleep(retryPause) // This leaves time for the read to be sent.
		_ = n.Resume()         // if that fails, the cluster does not become healthy
	})
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	read, err := api.NewKeyValueClient(connection).Get(ctx, &api.GetRequest{Key: keyName(key), Freshness: api.Freshness_LEASE})
	if err != nil {
		return nil // The server may refuse the read.
	}
	return r.clients.checkRead(key, floor, client.Item{Value: read.GetItem().GetValue()}, read.GetItem() != nil)
}

// choose returns the server that a step is done to, and how the calendar names it. Half of the time it is made the leader first.
func (r *run) choose(ctx context.Context, s *step) (*node, string, error) {
	candidates := r.nodes
	if !r.early {
		candidates = r.nodes[1:]
	}
	n, leads := candidates[r.random.IntN(len(candidates))], r.random.IntN(2) == 0
	name := "server " + strconv.Itoa(n.Number)
	var err error
	if leads && n.Number != r.status.Leader && strings.Contains(s.description, "SERVER") {
		err = r.cluster(ctx, "transfer", strconv.Itoa(n.Number))
	}
	if leads || n.Number == r.status.Leader {
		name += " (the leader)"
	}
	return n, strings.Replace(s.description, "SERVER", name, 1), err
}
