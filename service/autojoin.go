package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// An autoJoin makes a server a voter of the cluster of [Config.Members].
//
// The first member creates a cluster of itself alone, and the others join it one by one (§4.4). So each step can be
// repeated after a crash, and a server that has lost its disk takes the same way as a new one: it joins with a new
// incarnation, and never votes as its former self. A cluster is created only if all members answer and are empty,
// because a silent one may hold the data.
type autoJoin struct {
	*clusterServer
	members        []string // sorted
	ownAddress     string
	notReadyReason atomic.Pointer[error] // why the last step has failed
	done           chan struct{}
	err            error // set before done is closed
}

const (
	autoJoinPause = 50 * time.Millisecond
	statusTimeout = time.Second      // for each member's status
	joinTimeout   = 10 * time.Second // then the next step looks for the leader again, and continues
)

// votersMin is how many voters survive the loss of one. A new cluster takes no writes before it has as many, or all
// its members.
const votersMin = 3

var (
	errNoLeader    = errors.New("no leader is known: most servers of the cluster must run, and be among Config.Members")
	errJustStarted = errors.New("it waits whether a cluster takes it for a member")
	errReplaced    = errors.New("this server was replaced by another one: to join again, start it with an empty directory")
)

func newAutoJoin(c *clusterServer) *autoJoin {
	a := &autoJoin{clusterServer: c, members: c.config.Members, ownAddress: c.config.Server.ClientAddress, done: make(chan struct{})}
	_, missing := c.config.directory().Stat(datadir.VotersJoined)
	c.keyValue.awaitsVoters.Store(missing != nil)
	a.notReadyReason.Store(&errNoLeader)
	return a
}

// run takes steps until the server is ready, or never can be.
func (a *autoJoin) run(ctx context.Context) {
	defer close(a.done)
	logger, logged := a.config.Server.Logger, ""
	for loggedAt := time.Now(); ; {
		own, err := a.server.Status(ctx)
		if err != nil {
			a.err = cmp.Or(a.server.Wait(), server.ErrClosed) // the context ends after the server
			return
		}
		switch err = a.step(ctx, &own); {
		case err == nil:
			logger.Info("joined", "cluster", fmt.Sprintf("%016x", own.Identity.Cluster), "id", uint32(own.Identity.Self.ID))
			return
		case errors.Is(err, errReplaced):
			logger.Error("this server can't join", "error", err)
			a.err = err
			return
		case ctx.Err() == nil && err.Error() != logged && time.Since(loggedAt) >= time.Second:
			logged, loggedAt = err.Error(), time.Now()
			logger.Info("this server is not ready", "because", logged)
		}
		a.notReadyReason.Store(&err)
		_ = pause(ctx, autoJoinPause) // the next status fails if the context has ended
	}
}

// wait returns when run has, or the context ends.
func (a *autoJoin) wait(ctx context.Context) error {
	select {
	case <-a.done:
		if a.err != nil {
			return fmt.Errorf("service: %w", a.err)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("service: the server is not ready: %w (%w)", *a.notReadyReason.Load(), context.Cause(ctx))
	}
}

// step returns nil if the server is ready. Otherwise it does what it can about that, and returns what is missing.
func (a *autoJoin) step(ctx context.Context, own *server.Status) error {
	if own.Identity.Cluster == 0 { // a directory that was not emptied wholly may have the marker of an earlier cluster
		a.keyValue.awaitsVoters.Store(true)
		if err := a.config.directory().Remove(datadir.VotersJoined); err != nil {
			return err
		}
	}
	voters := 0
	for i := range own.Members {
		if own.Members[i].Voter {
			voters++
		}
	}
	if own.Settled && voters >= min(len(a.members), votersMin) && a.keyValue.awaitsVoters.Swap(false) {
		_ = a.config.directory().Write(datadir.VotersJoined, nil) // without it, the next start counts the voters again
	}
	if own.Leader.ID != 0 && voter(own, own.Identity.Self.ID) == own.Identity.Self {
		if !own.Settled { // until then the cluster does not survive the loss of another server
			return errors.New("a change of the members is not complete")
		}
		if a.keyValue.awaitsVoters.Load() {
			return fmt.Errorf("only %d of the %d members are voters", voters, len(a.members))
		}
		return nil
	}
	leader, err := a.findLeader(ctx, own.Identity.Cluster)
	switch {
	case leader != nil:
		return a.join(ctx, own, leader)
	case err != nil:
		return err
	case own.Identity.Cluster != 0:
		return errNoLeader
	case a.ownAddress != a.members[0]:
		return fmt.Errorf("the member at %s has not created the cluster yet", a.members[0])
	case len(own.DialledBy) > 0:
		return fmt.Errorf("the server at %s takes this one for a member of its cluster: list that cluster's servers in Config.Members", own.DialledBy[0])
	case own.JustStarted: // these may be a minority of a cluster that has grown
		return errJustStarted
	}
	request := &api.BootstrapRequest{Cluster: 1 + rand.Uint64N(1<<64-1), Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1 + rand.Uint32N(1<<32-1)}}}
	if _, err := a.Bootstrap(ctx, request); err != nil {
		return err
	}
	a.config.Server.Logger.Info("created a cluster, since all members are empty", "cluster", fmt.Sprintf("%016x", request.GetCluster()))
	return errNoLeader
}

// findLeader returns the status of the leader of the server's cluster, or of the members' if the server is empty. If it
// finds none, it returns an error unless all other members answer, are empty, and are in no cluster's use.
func (a *autoJoin) findLeader(ctx context.Context, cluster uint64) (leader *api.StatusResponse, failure error) {
	var tooEarly error
	for _, address := range a.members {
		if address == a.ownAddress {
			continue
		}
		switch other, err := a.statusAt(ctx, address); {
		case err != nil:
			failure = cmp.Or(failure, fmt.Errorf("the member at %s does not answer: %s", address, status.Convert(err).Message()))
		case other.GetProgram() != (a.keyValue.custom != nil):
			failure = fmt.Errorf("the server at %s runs another kind of state machine", address)
		case other.GetCluster() == 0 && cluster == 0 && len(other.GetDialledBy()) > 0:
			failure = cmp.Or(failure, fmt.Errorf("the server at %s takes the one at %s for a member of its cluster: list that cluster's servers in Config.Members",
				other.GetDialledBy()[0], address))
		case other.GetJustStarted() && cluster == 0:
			tooEarly = fmt.Errorf("the member at %s has just started: %w", address, errJustStarted)
		case other.GetCluster() == 0:
		case cluster != 0 && other.GetCluster() != cluster, cluster == 0 && !a.matchesMemberList(other):
			failure = fmt.Errorf("the server at %s belongs to cluster %016x, which is not that of these members", address, other.GetCluster())
		case other.GetLeader() == other.GetId():
			return other, nil
		default:
			failure = cmp.Or(failure, errNoLeader)
		}
	}
	return nil, cmp.Or(failure, tooEarly)
}

func (a *autoJoin) statusAt(ctx context.Context, address string) (*api.StatusResponse, error) {
	connection, err := a.connections.at(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{})
}

// matchesMemberList reports whether most servers of a cluster, as far as their addresses are known, are among the members.
// One mistyped address must not lead a server into another cluster.
func (a *autoJoin) matchesMemberList(other *api.StatusResponse) bool {
	listed, unlisted := 0, 0
	for _, m := range other.GetMembers() {
		if slices.Contains(a.members, m.GetClientAddress()) {
			listed++
		} else if m.GetClientAddress() != "" {
			unlisted++
		}
	}
	return unlisted == 0 || listed > unlisted
}

// join asks a leader to make the server a voter.
func (a *autoJoin) join(ctx context.Context, own *server.Status, leader *api.StatusResponse) error {
	self := own.Identity.Self
	request, isTaken := &api.JoinRequest{Id: uint32(self.ID), Cluster: leader.GetCluster()}, false
	for _, m := range leader.GetMembers() {
		isTaken = isTaken || m.GetId() == request.GetId() && m.GetIncarnation() != self.Incarnation
		if m.GetId() == leader.GetId() {
			request.Through = m.GetClientAddress()
		}
	}
	switch {
	case leader.GetTerm() < uint64(own.Term), request.GetThrough() == "":
		return errNoLeader // that one was deposed, or has just been elected
	case isTaken && voter(own, self.ID) == self: // if it has never been a voter, it is the replacement
		return errReplaced
	case request.GetId() == 0:
		request.Id = a.chooseID(leader.GetMembers())
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if _, err := a.Join(ctx, request); err != nil {
		return fmt.Errorf("the leader at %s has not added this server yet: %s", request.GetThrough(), status.Convert(err).Message())
	}
	return fmt.Errorf("this server was added, and waits for the leader at its address for peers, %s", a.address())
}

// chooseID returns the ID with which an empty server joins: that of the member at its address, or else a free one that no
// other of the members would choose.
func (a *autoJoin) chooseID(present []*api.Member) uint32 {
	if at := slices.IndexFunc(present, func(m *api.Member) bool { return m.GetClientAddress() == a.ownAddress }); at >= 0 {
		return present[at].GetId()
	}
	id := uint32(1 + slices.Index(a.members, a.ownAddress))
	for slices.ContainsFunc(present, func(m *api.Member) bool { return m.GetId() == id }) {
		id += uint32(len(a.members))
	}
	return id
}

// peerPortOffset is how far a member's port for peers lies below its port for clients, as 7300 does below 7400.
const peerPortOffset = 100

// completeMembers checks and sorts Members, and derives this server's addresses that are not set.
func (c *Config) completeMembers() error {
	if len(c.Members) == 0 {
		return nil
	}
	c.Members = slices.Sorted(slices.Values(c.Members))
	for i, member := range c.Members {
		if host, port := splitAddress(member); host == "" || port == 0 {
			return fmt.Errorf("service: Config.Members has %q, which must be a host and a port, as in 10.0.0.1:7400", member)
		}
		if i > 0 && member == c.Members[i-1] {
			return fmt.Errorf("service: Config.Members has %s twice", member)
		}
	}
	if len(c.Members) > raft.MaxMembers {
		return fmt.Errorf("service: Config.Members has %d addresses, and may have %d", len(c.Members), raft.MaxMembers)
	}
	if c.Listener != nil {
		c.Address = cmp.Or(c.Address, c.Listener.Addr().String())
	}
	c.Server.ClientAddress = cmp.Or(c.Server.ClientAddress, c.Address)
	c.Address = cmp.Or(c.Address, c.Server.ClientAddress)
	if !slices.Contains(c.Members, c.Server.ClientAddress) {
		return fmt.Errorf("service: this server's address %q is not among Config.Members %q: set Address, or Server.ClientAddress, to one of them", c.Server.ClientAddress, c.Members)
	}
	if c.Server.Address != "" || c.Server.Listener != nil {
		return nil
	}
	listenHost, listenPort := splitAddress(c.Address)
	host, port := splitAddress(c.Server.ClientAddress)
	if min(listenPort, port) <= peerPortOffset {
		return fmt.Errorf("service: there is no port %d below that of %q: set Server.Address to the address for peers", peerPortOffset, c.Address)
	}
	c.Server.Address = net.JoinHostPort(listenHost, strconv.Itoa(listenPort-peerPortOffset))
	c.Server.Advertise = cmp.Or(c.Server.Advertise, net.JoinHostPort(host, strconv.Itoa(port-peerPortOffset)))
	return nil
}

// splitAddress returns the host and the port of an address. The port is 0 if the address is invalid.
func splitAddress(address string) (host string, port int) {
	host, text, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return host, 0
	}
	return host, int(number)
}
