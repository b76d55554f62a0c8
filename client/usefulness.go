package client

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A connection is not a server. A firewall may forget it while new ones work, and a balancer may have led it to a server
// that is now cut off. So a connection that has been useless for two seconds is replaced. It is useless if nothing
// arrives, or if its server has no leader in the client's cluster.
//
// While callers depend on a connection, one goroutine looks at it, and asks for the server's status now and then. Any byte
// counts as an answer, so a slow link that is busy is not taken for a dead one.

const (
	lookInterval = 250 * time.Millisecond
	// These count looks and not time, since the client itself may have been paused.
	looksPerProbe = 3
	uselessLooks  = 8
	// doublingsMax lets a silence last about as long as gRPC's keepalive does.
	doublingsMax = 3
	// hastyDialsMax is how many new connections in a row are replaced at their first sign of no leader. A balancer may
	// have chosen the same server again. After so many, it is probably the cluster that has none.
	hastyDialsMax = 4
)

// A look is what one interval has shown of an open connection.
type look struct {
	isHeard      bool // Bytes have arrived.
	canProbe     bool // It has a stream left for that.
	followsProbe bool
	lacksLeader  bool
	// unansweredBytes were written since the last one has arrived. A probe waits behind them.
	unansweredBytes int64
	// silences counts the connections that were closed since the last answer. A long request on a narrow link is silent
	// too, and must not be restarted for ever.
	silences int
}

// A verdict says what becomes of a connection.
type verdict int

const (
	keepIt    verdict = iota
	replaceIt         // Calls under way may end on it, such as the backup of a server without a majority.
	closeIt
)

// uselessness counts for how many looks a connection has been useless.
type uselessness struct {
	silent, leaderless int
	unanswered         int // of the silent ones, those since a probe
	looks              int
	replacedBefore     int // connections in a row, each for lack of a leader
}

// isInDoubt reports whether the connection is about to be found useless.
func (u *uselessness) isInDoubt() bool { return u.unanswered >= 2 || u.leaderless > 0 }

func (u *uselessness) judge(l look) verdict {
	u.looks++
	if u.looks > uselessLooks && u.leaderless == 0 {
		u.replacedBefore = 0
	}
	if l.isHeard {
		u.silent, u.unanswered = 0, 0
	} else if l.canProbe {
		u.silent++
	}
	if !l.isHeard && (l.followsProbe || u.unanswered > 0) {
		u.unanswered++
	}
	if l.lacksLeader {
		u.leaderless++
	} else {
		u.leaderless = 0
	}
	switch {
	case u.silent >= uselessLooks<<min(l.silences, doublingsMax)+int(clientconn.SendingTime(l.unansweredBytes)/lookInterval):
		return closeIt
	case u.leaderless >= uselessLooks, l.lacksLeader && u.replacedBefore > 0 && u.replacedBefore <= hastyDialsMax:
		u.replacedBefore++
		return replaceIt
	}
	return keepIt
}

// A connectionWatch is that of one server's address.
type connectionWatch struct {
	present    atomic.Pointer[watchedConnection] // nil before the first
	replaced   atomic.Uint64                     // how many connections were
	silences   atomic.Int32                      // see [look]
	silentFrom atomic.Pointer[time.Time]         // when the last one was closed; nil once a byte has arrived since

	// The server's mutex guards these.
	streams   map[*context.CancelFunc]struct{} // nil while no goroutine looks
	looksOwed int                              // even without any streams
}

// A watchedConnection is one of TCP.
type watchedConnection struct {
	net.Conn
	watch       *connectionWatch
	isHeard     atomic.Bool // since the last look
	hasAdvanced atomic.Bool // A watch has got a later revision since the last probe was due.
	unanswered  atomic.Int64
	lacksLeader atomic.Bool
	isInDoubt   atomic.Bool
}

// Read implements [net.Conn].
func (c *watchedConnection) Read(into []byte) (int, error) {
	count, err := c.Conn.Read(into)
	c.unanswered.Store(0)
	if count > 0 && !c.isHeard.Swap(true) {
		c.watch.silentFrom.Store(nil)
	}
	return count, err
}

// Write implements [net.Conn].
func (c *watchedConnection) Write(data []byte) (int, error) {
	c.unanswered.Add(int64(len(data)))
	return c.Conn.Write(data)
}

// hastyGreeting is how long a server has for its first byte just after a silence, instead of the usual two seconds.
const hastyGreeting = 750 * time.Millisecond

// closeIfSilenceContinues gives the first connections after a silent one little time, since a balancer may have chosen
// the same frozen server again.
func (c *watchedConnection) closeIfSilenceContinues() {
	from := c.watch.silentFrom.Load()
	if from == nil || time.Since(*from) >= 3*hastyGreeting {
		return
	}
	time.AfterFunc(hastyGreeting, func() {
		if c.watch.silentFrom.Load() == from {
			_ = c.Close() // gRPC dials again.
		}
	})
}

// showsProgress reports whether no probe is needed, since the server applies what a leader commits.
func (c *watchedConnection) showsProgress() bool {
	return c.hasAdvanced.Swap(false) && !c.lacksLeader.Load()
}

func (w *connectionWatch) isInDoubt() bool {
	present := w.present.Load()
	return present != nil && present.isInDoubt.Load()
}

// noteAnswer takes in that a request or a watch was served.
func (w *connectionWatch) noteAnswer() {
	if w.silences.Load() != 0 {
		w.silences.Store(0)
	}
}

// whileUseful has a stream ended if its connection becomes useless, until the returned function is called.
func (s *server) whileUseful(end context.CancelFunc) (stop func()) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.beginLooking()
	s.watch.streams[&end] = struct{}{}
	return func() {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		delete(s.watch.streams, &end)
	}
}

// suspect has the connection looked at for a moment, since a request has failed or is late.
func (s *server) suspect() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.beginLooking()
	s.watch.looksOwed = 2 * looksPerProbe
}

func (s *server) beginLooking() {
	if s.watch.streams == nil {
		s.watch.streams = map[*context.CancelFunc]struct{}{}
		s.servers.start(s.lookWhileWanted)
	}
}

// isLookWanted reports whether callers still depend on the connection. If not, the goroutine must return.
func (s *server) isLookWanted() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.watch.looksOwed = max(0, s.watch.looksOwed-1)
	if len(s.watch.streams) > 0 || s.watch.looksOwed > 0 {
		return true
	}
	s.watch.streams = nil
	if present := s.watch.present.Load(); present != nil {
		present.lacksLeader.Store(false) // They would never be corrected.
		present.isInDoubt.Store(false)
	}
	return false
}

func (s *server) hasStreams() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return len(s.watch.streams) > 0
}

// prepareOthers dials and probes all addresses, so that streams which are about to move find a good one at once. Two
// addresses may lead to the same frozen server.
func (s *servers) prepareOthers() {
	for _, other := range s.candidates() {
		other.suspect()
	}
}

func (s *server) lookWhileWanted() {
	ctx, cancel := context.WithCancel(s.servers.context)
	defer cancel()
	var judged *watchedConnection
	var useless uselessness
	var isProbeUnsent atomic.Bool
	for looks := 0; pause(ctx, lookInterval) == nil && s.isLookWanted(); looks++ {
		if s.connection.GetState() != connectivity.Ready { // An attempt to connect has its own limits.
			continue
		}
		present := s.watch.present.Load() // It was stored before the connection became ready.
		if present != judged {
			judged, useless, looks = present, uselessness{replacedBefore: useless.replacedBefore}, 0
		}
		verdict := useless.judge(look{
			isHeard: present.isHeard.Swap(false), canProbe: !isProbeUnsent.Load(),
			followsProbe: looks%looksPerProbe == 1, lacksLeader: present.lacksLeader.Load(),
			silences: int(s.watch.silences.Load()), unansweredBytes: present.unanswered.Load(),
		})
		present.isInDoubt.Store(useless.isInDoubt())
		if useless.isInDoubt() && s.hasStreams() {
			s.servers.prepareOthers()
		}
		if verdict != keepIt {
			s.replace(present, verdict)
			judged = nil
		} else if looks%looksPerProbe == 0 && !present.showsProgress() && isProbeUnsent.CompareAndSwap(false, true) {
			s.servers.tasks.Go(func() { s.judgeStatus(ctx, present, func() { isProbeUnsent.Store(false) }) })
		}
	}
}

// judgeStatus asks whether the server at the end of a connection has a leader.
func (s *server) judgeStatus(ctx context.Context, of *watchedConnection, sent func()) {
	status, err := s.probe(ctx, sent)
	switch own := s.servers.cluster.Load(); {
	case err == nil:
		of.lacksLeader.Store(status.GetLeader() == 0 || own != 0 && status.GetCluster() != own)
	case errorOf(err).Reason == protocol.Stopped:
		of.lacksLeader.Store(true)
	}
}

// probe asks for the status, and notes its members. It calls a function once the connection has a stream for that.
func (s *server) probe(ctx context.Context, sent func()) (*api.StatusResponse, error) {
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(ctx, "traceparent", protocol.NotSampled))
	defer cancel()
	stream, err := s.connection.NewStream(ctx, new(grpc.StreamDesc), api.Cluster_Status_FullMethodName)
	sent()
	if err != nil {
		return nil, err
	}
	defer time.AfterFunc(requestTimeout, cancel).Stop()
	status := new(api.StatusResponse)
	_ = stream.SendMsg(new(api.StatusRequest)) // The receive gets the error.
	if err := stream.RecvMsg(status); err != nil {
		return nil, err
	}
	s.servers.noteMembers(status)
	return status, nil
}

// replace dials the address again, and ends the streams that have depended on the old connection.
func (s *server) replace(old *watchedConnection, v verdict) {
	s.resolver.UpdateState(resolved(s.address, s.watch.replaced.Add(1)))
	if v == closeIt {
		s.watch.silences.Add(1)
		s.watch.silentFrom.Store(new(time.Now()))
		_ = old.Close() // gRPC fails its calls.
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for end := range s.watch.streams {
		(*end)()
	}
}

// resolved makes an address look new to gRPC, which then opens another connection, and closes the old one after its last
// call.
func resolved(address string, generation uint64) resolver.State {
	return resolver.State{Addresses: []resolver.Address{{Addr: address, Attributes: attributes.New("generation", generation)}}}
}
