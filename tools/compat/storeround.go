package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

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
	segmentBytes    = 4 << 20 // This is the smallest size of a log segment that a server accepts.
)

// A storeRound is a cluster of the key-value store that changes releases under load.
type storeRound struct {
	*proccluster.Cluster
	client  *client.Client
	group   *callers.Group
	changes *changeRecorder
	random  *rand.Rand
}

// store upgrades and downgrades a cluster of `driftless serve`, under the load of both releases' client libraries.
func (comp *comparison) store(ctx context.Context) error {
	programs, err := comp.buildBoth(ctx, "cmd/driftless")
	if err != nil {
		return err
	}
	c, err := newCluster(filepath.Join(comp.folder, "store"), upgradedServers)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // Close only kills the servers that are still running.
	u := &storeRound{Cluster: c, random: rand.New(rand.NewPCG(*comp.options.Seed, 0))}
	if u.client, err = client.New(&client.Config{Servers: c.ClientAddresses()}); err != nil {
		return err
	}
	defer u.client.Close() //nolint:errcheck // No request is pending, so an error would not matter.
	if err := u.bootstrap(ctx, programs[comp.old]); err != nil {
		return comp.baselineError(err)
	}
	other, end, err := comp.oldLibrary(ctx, c.ClientAddresses())
	if err != nil {
		return err
	}
	defer end()
	u.changes = newChangeRecorder(u.client, other)
	defer u.changes.stop()
	u.group = callers.Work(u.changes, upgradeCallers, u.random)
	defer u.group.End()
	for _, to := range []*release{comp.new, comp.old} {
		if err == nil {
			comp.logf("store: changing to %s under load", to.name)
			err = u.rollingRestart(ctx, programs[to], to.name)
		}
	}
	if err == nil {
		err = u.verify(ctx)
	}
	comp.recordError(fmt.Sprintf("a cluster of the store is upgraded and downgraded (%d operations)", u.group.Progress()), err)
	if err != nil {
		return nil
	}
	replay := []string{programs[comp.new], "replay"}
	for _, s := range u.Servers {
		replay = append(replay, s.Directory)
	}
	if err = c.Close(); err == nil {
		_, err = output(ctx, c.Folder, nil, replay...)
	}
	comp.recordError("the working tree replays what both releases have recorded", err)
	return nil
}

// startStore starts a server and waits until it serves. The server gets no DRIFTLESS_ variable, so that the settings of
// whoever runs this tool can't affect the check.
func startStore(ctx context.Context, s *proccluster.Server, program string) error {
	command := exec.Command(program, "serve", "--with-parent", "--directory="+s.Directory,
		"--address="+s.ClientAddress, "--peer-address="+s.PeerAddress, "--admin-address="+s.AdminAddress,
		fmt.Sprint("--segment-bytes=", segmentBytes), "--lease-reads", "--events=1000000", "--log-format=json", "--log-level=debug")
	command.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "DRIFTLESS_") })
	return s.Start(ctx, command, "serving")
}

// bootstrap starts the servers, and forms a new cluster.
func (u *storeRound) bootstrap(ctx context.Context, program string) error {
	var members []*api.Member
	for _, s := range u.Servers {
		if err := startStore(ctx, s, program); err != nil {
			return err
		}
		members = append(members, &api.Member{Id: uint32(s.Number), Incarnation: 1, Address: s.PeerAddress})
	}
	return u.Bootstrap(ctx, u.client, 7, members)
}

// oldLibrary starts a process that uses the previous release's client library, and returns a proxy that forwards calls
// to that process. The function end stops the process.
func (comp *comparison) oldLibrary(ctx context.Context, servers []string) (_ *clientprocess.Store, end func(), err error) {
	if err := comp.copyToOld("internal/harness/clientprocess"); err != nil {
		return nil, nil, err
	}
	program, err := comp.build(ctx, comp.old, "internal/harness/clientprocess/program")
	if err != nil {
		return nil, nil, err
	}
	process := exec.Command(program, servers...)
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
func (u *storeRound) rollingRestart(ctx context.Context, program, name string) error {
	first := u.random.IntN(2)
	for i, number := range u.random.Perm(upgradedServers) {
		m := u.Servers[number]
		u.group.Turn()
		if i == 1 {
			if err := u.client.Cluster(ctx, func(c api.ClusterClient) error {
				_, err := c.Transfer(ctx, &api.TransferRequest{})
				return err
			}); err != nil {
				return fmt.Errorf("leadership is not transferred between the releases: %w", err)
			}
		}
		if err := stop(ctx, m, first+i); err != nil {
			return err
		}
		if err := errors.Join(u.fill(ctx), awaitProgress(ctx, u.group.Progress, fmt.Sprintf("without server %d", m.Number))); err != nil {
			return err
		}
		if i > 0 { // Compact the other servers' logs, so that the restarted server needs a snapshot.
			if err := u.snapshot(ctx, m); err != nil {
				return err
			}
		}
		before := u.Logs.Length()
		if err := startStore(ctx, m, program); err != nil {
			return err
		}
		if _, err := proccluster.Leader(ctx, u.client, u.ClientAddresses()); err != nil {
			return fmt.Errorf("after server %d was started with %s: %w: %s", m.Number, name, err, u.Logs.Last(m.Number, before))
		}
		if err := awaitProgress(ctx, u.group.Progress, fmt.Sprintf("with server %d on %s", m.Number, name)); err != nil {
			return err
		}
	}
	return nil
}

// fill writes more data than a log segment holds, so that the servers start a new segment and can compact the older
// segments.
func (u *storeRound) fill(ctx context.Context) error {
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

// snapshot makes every server except the given member take a snapshot and compact its log.
func (u *storeRound) snapshot(ctx context.Context, without *proccluster.Server) error {
	for _, m := range u.Servers {
		if m == without {
			continue
		}
		if err := m.Snapshot(ctx, u.client); err != nil {
			return err
		}
	}
	return nil
}

// verify checks the clients' history, and that every server holds all
// acknowledged writes.
func (u *storeRound) verify(ctx context.Context) error {
	u.group.End()
	if err := u.group.Judge(ctx, 0); err != nil {
		return err
	}
	leader, err := proccluster.Leader(ctx, u.client, u.ClientAddresses())
	if err != nil {
		return err
	}
	expected, err := u.changes.awaitRevision(ctx, leader.GetRevision())
	if err != nil {
		return err
	}
	for _, m := range u.Servers {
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
func (u *storeRound) contentsAt(ctx context.Context, m *proccluster.Server, revision uint64) (map[string]client.Item, error) {
	connection, err := u.client.At(m.ClientAddress)
	if err != nil {
		return nil, err
	}
	if err := proccluster.Until(ctx, fmt.Sprintf("server %d does not come to revision %d", m.Number, revision), func(ctx context.Context) bool {
		s, err := proccluster.Status(ctx, u.client, m.ClientAddress)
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
