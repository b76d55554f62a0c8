package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// clusterServer implements [api.ClusterServer]. Clients may repeat all its requests until they succeed.
type clusterServer struct {
	api.UnimplementedClusterServer
	server      *server.Server
	host        *host
	connections *memberConnections
	limit       *connectionLimit
	config      *Config
	process     uint64 // random, and not 0
	started     time.Time

	additions       sync.Map                                  // the IDs of servers that are being added
	describeBackups atomic.Pointer[func(*api.StatusResponse)] // or nil
	bootstrapping   sync.Mutex
	removed         atomic.Bool // see [Service.isRemoved]
}

// Status implements [api.ClusterServer].
func (c *clusterServer) Status(ctx context.Context, r *api.StatusRequest) (*api.StatusResponse, error) {
	if r.GetNeedsMajority() {
		if err := c.server.Read(ctx, raft.Linearizable, nil); err != nil {
			return nil, clientError(err)
		}
	}
	status, err := c.server.Status(ctx)
	if err != nil {
		return nil, clientError(err)
	}
	response := c.standingOf(&status)
	response.QuotaBytes = uint64(c.host.quotaBytes())
	response.UptimeMs = uint64(max(1, time.Since(c.started).Milliseconds()))
	c.askProgram()
	apistatus.AddProblems(response, c.host.problems.Present())
	response.Version = c.config.Server.Version
	if build, known := debug.ReadBuildInfo(); known && response.Version == "" {
		response.Version = build.Main.Version
	}
	env := environment.Of(&c.config.Server)
	response.TimeUs, response.Settings = env.TimeOfDay().UnixMicro(), c.sharedSettings()
	c.host.guard.describe(response)
	if describe := c.describeBackups.Load(); describe != nil {
		(*describe)(response)
	}
	if status.Identity.Cluster == 0 {
		response.FreeBytes, _ = env.Files().FreeBytes(c.config.Server.Directory)
	} else {
		// This waits for what is committed, but not for a machine that is slow or loads a snapshot.
		brief, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		if err := c.host.readMachine(brief, api.Freshness_STALE, 0, nil); err != nil && brief.Err() == nil {
			return nil, err
		}
		view := c.host.machine.view()
		response.Revision, response.Items, response.Expiring = view.Revision(), uint64(view.Items()), uint64(view.Expiring())
		response.StoredBytes, response.Restoring = view.SnapshotBytes(), c.host.gate.Check() != nil
	}
	return response, nil
}

// askProgram puts the sentences of [Config.Warnings] on the list of problems.
func (c *clusterServer) askProgram() {
	if c.config.Warnings != nil {
		c.host.problems.ReplaceTexts(problems.Reported, c.config.Warnings())
	}
}

// sharedSettings returns those by which the cluster would behave differently under another leader. Every client may
// read them, so the operators are only summed up.
func (c *clusterServer) sharedSettings() map[string]string {
	settings := map[string]string{
		"election-timeout": c.electionTimeout().String(),
		"heartbeat":        cmp.Or(c.config.Server.Heartbeat, c.electionTimeout()/5).String(),
		"lease-reads":      strconv.FormatBool(c.config.Server.LeaseReads),
	}
	if c.config.CommandBytes != 0 {
		settings[protocol.CommandBytesSetting] = strconv.Itoa(c.config.CommandBytes)
	}
	if c.config.ResponseBytes != 0 {
		settings["response-bytes"] = strconv.Itoa(c.config.ResponseBytes)
	}
	if c.config.QuotaBytes != 0 {
		settings["quota-bytes"] = strconv.FormatInt(c.config.QuotaBytes, 10)
	}
	if names := slices.Compact(slices.Sorted(slices.Values(c.config.Operators))); len(names) > 0 {
		settings["operators"] = fmt.Sprintf("a list with the checksum %08x", crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", names)))
	}
	return settings
}

// standingOf returns the part of a status that says where the server belongs.
func (c *clusterServer) standingOf(status *server.Status) *api.StatusResponse {
	response := apistatus.Of(status)
	response.Address, response.Program, response.Process = c.address(), c.host.kind() == hosting.Custom, c.process
	response.Removed = c.removed.Load() && status.Leader.ID == 0 // the monitor notices only later that it was added again
	response.Restoring = status.Identity.Cluster == 0 && c.config.Restore != ""
	response.JustStarted, response.NewestMachineVersion = status.JustStarted, c.host.machineVersion
	if status.Identity.Cluster == 0 {
		response.FirstState = c.host.owned.FirstState().Encode()
	}
	for _, address := range status.DialledBy {
		response.DialledBy = append(response.DialledBy, strings.ToValidUTF8(address, "?")) // or no status could be sent
	}
	return response
}

// Bootstrap implements [api.ClusterServer].
func (c *clusterServer) Bootstrap(ctx context.Context, r *api.BootstrapRequest) (*api.BootstrapResponse, error) {
	identity := raft.Identity{Cluster: r.GetCluster()}
	var initial raft.Configuration
	if r.GetCluster() == 0 || len(r.GetMembers()) > raft.MaxMembers {
		return nil, refuse(protocol.BadRequest, fmt.Sprintf("a cluster needs a random number that is not 0, and 1 to %d members", raft.MaxMembers))
	}
	for i, m := range r.GetMembers() {
		initial.Members[i] = raft.Member{ID: raft.ID(m.GetId()), Incarnation: m.GetIncarnation()}
		initial.Voters |= 1 << i
		if m.GetId() == r.GetId() {
			identity.Self = initial.Members[i]
		}
	}
	if identity.Self.ID == 0 {
		return nil, refuse(protocol.BadMembers, fmt.Sprintf("server %d is not among the members", r.GetId()))
	}
	if r.GetProcess() != 0 && r.GetProcess() != c.process {
		return nil, refuse(protocol.BadRequest, "this server has restarted since it was seen empty, and may have lost a member's disk")
	}
	c.bootstrapping.Lock()
	defer c.bootstrapping.Unlock()
	if err := c.expectRestore(ctx, r); err != nil {
		return nil, err
	}
	own, err := c.server.Status(ctx)
	if err != nil {
		return nil, clientError(err)
	}
	// The addresses are stored before the identity, so that no power failure leaves a member that can't find the others.
	repeated := own.Identity == identity
	if own.Identity.Cluster == 0 || repeated && own.Leader.ID == 0 {
		if err := c.locateFounders(ctx, r); err != nil {
			return nil, clientError(err)
		}
	}
	if repeated {
		return &api.BootstrapResponse{}, nil
	}
	if first := raft.Index(r.GetFirstIndex()); r.GetStaged() != "" {
		err = c.host.owned.BootstrapStaged(ctx, r.GetStaged(), first, &identity, &initial)
	} else {
		err = c.server.Bootstrap(ctx, &identity, &initial)
	}
	if err == nil {
		c.host.bootstrappedAt.Store(new(time.Now()))
	}
	return &api.BootstrapResponse{}, clientError(err)
}

// locateFounders stores the addresses of the other initial members.
func (c *clusterServer) locateFounders(ctx context.Context, r *api.BootstrapRequest) error {
	for _, m := range r.GetMembers() {
		if m.GetAddress() == "" || m.GetId() == r.GetId() {
			continue
		}
		if err := c.server.Locate(ctx, raft.ID(m.GetId()), m.GetAddress(), m.GetClientAddress()); err != nil {
			return err
		}
	}
	return nil
}

// address returns the address at which peers reach this server.
func (c *clusterServer) address() string {
	return cmp.Or(c.config.Server.Advertise, c.server.Address())
}

// Join implements [api.ClusterServer].
func (c *clusterServer) Join(ctx context.Context, r *api.JoinRequest) (*api.JoinResponse, error) {
	own, err := c.ensureIdentity(ctx, r)
	if err != nil {
		return nil, err
	}
	wanted := &api.AddRequest{
		Id: uint32(own.Self.ID), Incarnation: own.Self.Incarnation, Voter: !r.GetLearner(),
		Address: c.address(), ClientAddress: c.config.Server.ClientAddress,
	}
	for at, begun := r.GetThrough(), false; ; {
		connection, err := c.connections.at(at)
		if err != nil {
			return nil, err
		}
		_, err = api.NewClusterClient(connection).Add(ctx, wanted)
		if err == nil {
			return &api.JoinResponse{Cluster: own.Cluster, Incarnation: own.Self.Incarnation}, nil
		}
		reason, details := errorinfo.Reason(err)
		if begun && reason != "" {
			err = markBegun(err)
		}
		begun = begun || reason == "" || reason == protocol.OutcomeUnknown || details[protocol.Begun] != ""
		if at = cmp.Or(details[protocol.LeaderAddress], r.GetThrough()); isFinalRefusal(err) {
			return nil, err
		}
		if late := pause(ctx, shortRetryDelay); late != nil {
			return nil, err
		}
	}
}

// ensureIdentity gives an empty server an identity in the cluster of another one. It returns the identity that the server has.
func (c *clusterServer) ensureIdentity(ctx context.Context, r *api.JoinRequest) (raft.Identity, error) {
	status, err := c.server.Status(ctx)
	own := status.Identity
	if err != nil {
		return own, clientError(err)
	}
	if own.Cluster != 0 {
		if r.GetId() != 0 && raft.ID(r.GetId()) != own.Self.ID {
			return own, refuse(protocol.OtherCluster, fmt.Sprintf("this server is already server %d of cluster %016x", own.Self.ID, own.Cluster))
		}
		if r.GetCluster() != 0 && r.GetCluster() != own.Cluster { // a leader of 0.6.0 would add it, and send clients here
			return own, refuse(protocol.WrongCluster, fmt.Sprintf("this server belongs to cluster %016x, not to %016x: name an empty one", own.Cluster, r.GetCluster()))
		}
		return own, nil
	}
	if r.GetId() == 0 {
		return own, refuse(protocol.BadRequest, "a server needs an ID other than 0")
	}
	connection, err := c.connections.at(r.GetThrough())
	if err != nil {
		return own, err
	}
	known, err := api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{}, grpc.WaitForReady(true))
	if err != nil {
		return own, err
	}
	if known.GetCluster() == 0 {
		return own, refuse(protocol.NoCluster, fmt.Sprintf("the server at %s belongs to no cluster yet", r.GetThrough()))
	}
	if r.GetCluster() != 0 && r.GetCluster() != known.GetCluster() {
		return own, refuse(protocol.WrongCluster, fmt.Sprintf("the server at %s now belongs to cluster %016x, not to %016x", r.GetThrough(), known.GetCluster(), r.GetCluster()))
	}
	ofCluster := hosting.Store
	if known.GetProgram() {
		ofCluster = hosting.Custom
	}
	if err := checkMachine(ofCluster, c.host.kind()); err != nil {
		return own, err
	}
	if known.GetRestoring() {
		return own, refuse(protocol.Restoring, "the cluster is being restored: add servers when that has ended")
	}
	if err := c.checkOwnRules(ctx, r.GetThrough(), known); err != nil {
		return own, err
	}
	if err := awaitMajority(ctx, api.NewClusterClient(connection)); err != nil {
		return own, err
	}
	own = raft.Identity{Cluster: known.GetCluster(), Self: raft.Member{ID: raft.ID(r.GetId()), Incarnation: 1 + rand.Uint32N(1<<32-1)}}
	return own, clientError(c.server.Join(ctx, &own))
}

// awaitMajority returns once a member has shown that its cluster can add a server. An identity in a cluster that is lost
// for good would keep this server out of its recovery.
func awaitMajority(ctx context.Context, member api.ClusterClient) error {
	for {
		_, err := member.Status(ctx, &api.StatusRequest{NeedsMajority: true})
		if err == nil || isFinalRefusal(err) {
			return err
		}
		if late := pause(ctx, shortRetryDelay); late != nil {
			return err
		}
	}
}

// isFinalRefusal reports whether another server has refused a request in a way that no repetition can change.
func isFinalRefusal(err error) bool {
	reason, _ := errorinfo.Reason(err)
	return reason != "" && errorReasonFor(reason).retryDelay == 0
}

// Transfer implements [api.ClusterServer].
func (c *clusterServer) Transfer(ctx context.Context, r *api.TransferRequest) (*api.TransferResponse, error) {
	c.host.saveClock(ctx)
	started := false
	status, err := c.pollStatus(ctx, func(status *server.Status) (bool, error) {
		switch {
		case status.Leader.ID != 0 && (status.Leader.ID == raft.ID(r.GetTo()) || started && r.GetTo() == 0 && status.Role != raft.Leader):
			return true, nil
		case status.Role != raft.Leader && (!started || status.Leader.ID != 0): // another server leads than was asked to, and can transfer leadership again
			return false, notLeaderError(status)
		case status.Role == raft.Leader:
			target := status.TransferTarget()
			if r.GetTo() != 0 {
				target = voter(status, raft.ID(r.GetTo()))
			}
			if target.ID == 0 {
				return false, refuse(protocol.NoSuchMember, "there is no such voter that could take over leadership")
			}
			err := c.server.Transfer(ctx, target)
			if reason, _ := errorinfo.Reason(clientError(err)); err != nil && reason != protocol.ChangePending {
				return false, clientError(err)
			}
			started = true
		}
		return false, nil
	})
	switch {
	case err != nil && started:
		err = markBegun(err)
	case err == nil && !started:
		err = c.confirmLeadership(ctx, status.Term)
	}
	if err != nil {
		return nil, err
	}
	return &api.TransferResponse{Leader: uint32(status.Leader.ID)}, nil
}

// voter returns the voter with an ID, and zero if there is none.
func voter(status *server.Status, id raft.ID) raft.Member {
	for i := range status.Members {
		if m := &status.Members[i]; m.Voter && m.ID == id {
			return m.Member
		}
	}
	return raft.Member{}
}

// Snapshot implements [api.ClusterServer].
func (c *clusterServer) Snapshot(ctx context.Context, _ *api.SnapshotRequest) (*api.SnapshotResponse, error) {
	// The next version of a custom machine may apply commands differently, so all that are acknowledged must be covered.
	if c.host.kind() == hosting.Custom {
		if err := c.server.Read(ctx, raft.Linearizable, func() {}); err != nil {
			return nil, clientError(err)
		}
	}
	return c.snapshotApplied(ctx)
}

// snapshotApplied waits for a snapshot of all that this server has applied.
func (c *clusterServer) snapshotApplied(ctx context.Context) (*api.SnapshotResponse, error) {
	before, err := c.server.Status(ctx)
	if err != nil {
		return nil, clientError(err)
	}
	var status server.Status
	err = poll(ctx, func() (done bool, err error) {
		var refused *server.Error
		if err := c.server.Compact(ctx); errors.As(err, &refused) && refused.Code != raft.SnapshotPending && !errors.Is(err, server.ErrNothingToCompact) {
			return false, clientError(err)
		}
		status, err = c.server.Status(ctx)
		return status.Snapshot >= before.Applied, clientError(err)
	})
	if err != nil {
		return nil, err
	}
	return &api.SnapshotResponse{Index: uint64(status.Snapshot)}, nil
}

// FinalizeUpgrade implements [api.ClusterServer].
func (c *clusterServer) FinalizeUpgrade(ctx context.Context, _ *api.FinalizeUpgradeRequest) (*api.FinalizeUpgradeResponse, error) {
	started, response := time.Now(), &api.FinalizeUpgradeResponse{}
	err := poll(ctx, func() (done bool, err error) {
		if c.awaitsFirstMembers(ctx) {
			return false, nil
		}
		response.Release, err = c.server.FinalizeUpgrade(ctx)
		if errors.Is(err, server.ErrNotUpgraded) && time.Since(started) < voterTimeout+c.electionTimeout() {
			return false, nil // the leader may not have heard yet from a member that was just started
		}
		return true, clientError(err)
	})
	if err != nil {
		return nil, err
	}
	now, _ := c.server.Status(ctx) // The upgrade is final all the same.
	response.MachineVersion = now.MachineVersion
	return response, nil
}

// firstJoinsTime is how long the other [Config.Members] may need to join a cluster that this server has created.
const firstJoinsTime = 10 * time.Second

// awaitsFirstMembers reports whether some are about to join. An upgrade that is final without them may stop them.
func (c *clusterServer) awaitsFirstMembers(ctx context.Context) bool {
	created := c.host.bootstrappedAt.Load()
	if len(c.config.Members) == 0 || created == nil || time.Since(*created) > firstJoinsTime {
		return false
	}
	now, err := c.server.Status(ctx)
	return err == nil && len(now.Members) < len(c.config.Members)
}
