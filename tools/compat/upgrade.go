package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"path/filepath"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/internal/harness/clientprocess"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

const (
	upgradedServers = 3
	upgradeCallers  = 8
	// progressBetween is how many operations the clients must complete after a server is stopped, and again after it is
	// restarted, so that each stage of the upgrade is tested under load.
	progressBetween = 100
)

// A rollingUpgrade is a cluster that changes binaries under load.
type rollingUpgrade struct {
	*cluster
	*client.Client
	group   *callers.Group
	changes *changeRecorder
	random  *rand.Rand
}

// upgrade runs rounds of rolling upgrade and downgrade under load.
func (comp *comparison) upgrade(ctx context.Context) error {
	c, err := newCluster(filepath.Join(comp.folder, "upgrade"))
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // Close only kills the servers that are still running.
	for range upgradedServers {
		if err := c.add("--lease-reads", "--events=1000000", "--log-level=debug").start(ctx, comp.old.program); err != nil {
			return comp.baselineError(err)
		}
	}
	u := &rollingUpgrade{cluster: c, random: rand.New(rand.NewPCG(*comp.Seed, 0))}
	if u.Client, err = client.New(&client.Config{Servers: c.ClientAddresses()}); err != nil {
		return err
	}
	defer u.Client.Close() //nolint:errcheck // No request is pending, so an error would not matter.
	if err := u.bootstrap(ctx); err != nil {
		return err
	}
	other, end, err := u.otherLibrary(comp.old.caller)
	if err != nil {
		return err
	}
	defer end()
	u.changes = newChangeRecorder(u.Client, other)
	defer u.changes.stop()
	u.group = callers.Work(u.changes, upgradeCallers, u.random)
	defer u.group.End()
	err = comp.rounds(ctx, u)
	what := fmt.Sprintf("a cluster is upgraded and downgraded under load (%d times, %d operations)", comp.Rounds, u.group.Progress())
	comp.recordError(what, err)
	if err != nil {
		return nil
	}
	replay := []string{comp.new.program, "replay"}
	for _, m := range u.members {
		replay = append(replay, m.Directory)
	}
	if err = c.Close(); err == nil {
		_, err = output(ctx, c.Folder, nil, replay...)
	}
	comp.recordError("today's program replays what both have recorded", err)
	return nil
}

// rounds upgrades and downgrades the cluster, and checks the clients' history.
func (comp *comparison) rounds(ctx context.Context, u *rollingUpgrade) error {
	for round := range comp.Rounds {
		for _, to := range []*release{comp.new, comp.old} {
			comp.logf("round %d of %d: rolling restart with %s program, under load", round+1, comp.Rounds, to.name)
			if err := u.rollingRestart(ctx, to); err != nil {
				return err
			}
		}
	}
	return u.verify(ctx)
}

// bootstrap forms a new cluster from the running servers.
func (u *rollingUpgrade) bootstrap(ctx context.Context) error {
	var members []*api.Member
	for _, m := range u.members {
		members = append(members, &api.Member{Id: uint32(m.Number), Incarnation: 1, Address: m.PeerAddress})
	}
	return u.Bootstrap(ctx, u.Client, 7, members)
}

// otherLibrary starts a process that uses the released client library, and returns a proxy that forwards calls to that
// process. The function end stops the process.
func (u *rollingUpgrade) otherLibrary(program string) (_ library, end func(), err error) {
	process := exec.Command(program, append([]string{"serve"}, u.ClientAddresses()...)...)
	requests, err := process.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	answers, err := process.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	return clientprocess.NewStore(requests, answers), func() {
		_ = requests.Close()
		_ = process.Wait()
	}, process.Start()
}

// rollingRestart restarts the servers one by one with the binary of the given release. It alternates between killing a
// server and stopping it gracefully. While the cluster runs both versions, it also forces a leadership transfer and the
// transfer of a snapshot.
func (u *rollingUpgrade) rollingRestart(ctx context.Context, to *release) error {
	first := u.random.IntN(2)
	for i, number := range u.random.Perm(upgradedServers) {
		m := u.members[number]
		u.group.Turn()
		if i == 1 {
			if err := u.Client.Cluster(ctx, func(c api.ClusterClient) error {
				_, err := c.Transfer(ctx, &api.TransferRequest{})
				return err
			}); err != nil {
				return fmt.Errorf("leadership is not transferred between programs of both releases: %w", err)
			}
		}
		end := m.Stop
		if (i+first)%2 == 0 {
			end = func(context.Context) error { return m.Kill() }
		}
		if err := end(ctx); err != nil {
			return err
		}
		if err := errors.Join(u.fill(ctx), u.awaitProgress(ctx, fmt.Sprintf("without server %d", m.Number))); err != nil {
			return err
		}
		if i > 0 { // Compact the other servers' logs, so that the restarted server needs a snapshot.
			if err := u.snapshot(ctx, m); err != nil {
				return err
			}
		}
		before := u.Logs.Length()
		if err := m.start(ctx, to.program); err != nil {
			return err
		}
		if _, err := proccluster.Leader(ctx, u.Client, u.ClientAddresses()); err != nil {
			return fmt.Errorf("after server %d was started with %s program: %w: %s", m.Number, to.name, err, u.Logs.Last(m.Number, before))
		}
		if err := u.awaitProgress(ctx, fmt.Sprintf("with server %d on %s program", m.Number, to.name)); err != nil {
			return err
		}
	}
	return nil
}

// fill writes more data than a log segment holds, so that the servers start a new segment and can compact the older
// segments.
func (u *rollingUpgrade) fill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	value := make([]byte, 256<<10)
	for range segmentBytes/len(value) + 1 {
		if _, err := u.group.Write(ctx, "large", value); err != nil {
			return err
		}
	}
	return nil
}

// awaitProgress waits until the clients have completed another progressBetween operations.
func (u *rollingUpgrade) awaitProgress(ctx context.Context, where string) error {
	done := u.group.Progress()
	return proccluster.Until(ctx, "clients make no progress "+where, func(context.Context) bool {
		return u.group.Progress() >= done+progressBetween
	})
}

// snapshot makes every server except the given member take a snapshot and compact its log.
func (u *rollingUpgrade) snapshot(ctx context.Context, without *member) error {
	for _, m := range u.members {
		if m == without {
			continue
		}
		if err := m.Snapshot(ctx, u.Client); err != nil {
			return err
		}
	}
	return nil
}

// verify checks the clients' history, and that every server holds all
// acknowledged writes.
func (u *rollingUpgrade) verify(ctx context.Context) error {
	u.group.End()
	if err := u.group.Judge(ctx, 0); err != nil {
		return err
	}
	leader, err := proccluster.Leader(ctx, u.Client, u.ClientAddresses())
	if err != nil {
		return err
	}
	expected, err := u.changes.awaitRevision(ctx, leader.GetRevision())
	if err != nil {
		return err
	}
	for _, m := range u.members {
		held, err := u.contentsAt(ctx, m, leader.GetRevision())
		if err != nil {
			return err
		}
		if !maps.EqualFunc(expected, held, func(a, b client.Item) bool { return string(a.Value) == string(b.Value) && a.Revision == b.Revision }) {
			return verdict.FindingError(fmt.Sprintf("server %d holds %d keys, which are not the %d that were written", m.Number, len(held), len(expected)))
		}
	}
	return nil
}

// contentsAt waits until a server has reached a revision, and then returns the keys in that server's own copy of the
// store. The values are replaced by their hashes.
func (u *rollingUpgrade) contentsAt(ctx context.Context, m *member, revision uint64) (map[string]client.Item, error) {
	connection, err := u.Client.At(m.ClientAddress)
	if err != nil {
		return nil, err
	}
	if err := proccluster.Until(ctx, fmt.Sprintf("server %d does not come to revision %d", m.Number, revision), func(ctx context.Context) bool {
		s, err := proccluster.Status(ctx, u.Client, m.ClientAddress)
		return err == nil && s.GetRevision() == revision
	}); err != nil {
		return nil, err
	}
	items := map[string]client.Item{}
	for request := (&api.RangeRequest{Freshness: api.Freshness_STALE}); ; {
		page, err := api.NewKeyValueClient(connection).Range(ctx, request)
		if err != nil {
			return nil, err
		}
		for _, item := range page.GetItems() {
			items[item.GetKey()] = client.Item{Key: item.GetKey(), Value: digest(item.GetValue()), Revision: item.GetRevision()}
			request.After = item.GetKey()
		}
		if !page.GetMore() {
			return items, nil
		}
	}
}
