package client

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	mathrand "math/rand/v2"
	"sync"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A session numbers its commands, so that the store applies each of them once however often it is sent. It has one
// command in flight.
//
// The first number is random. If all servers are rolled back to an earlier state, their cluster assigns the same
// sessions again. With equal numbers, a client could then get the answer to another client's command.
type session struct{ id, sequence, cluster uint64 }

// next numbers the next command. The step is random, because a virtual machine that is cloned or rolled back with its
// memory has two clients with the same session: with equal numbers, one would get the answer to the other's command.
// The system's random numbers differ in the copies.
func (s *session) next() uint64 {
	var step [4]byte
	_, _ = rand.Read(step[1:]) // it never fails
	s.sequence += 1 + uint64(binary.BigEndian.Uint32(step[:]))
	return s.sequence
}

// changesMax is how many changes of a client are in progress at a time: as many as a server takes from one pipeline.
// Further callers wait. Without a limit, the backlog of a short outage would time out in the pipeline again and again,
// and open so many sessions that the cluster ends those of all clients.
const changesMax = 4096

// A sessionPool holds the idle sessions. There are as many sessions as there were concurrent changes.
type sessionPool struct {
	inUse chan struct{} // holds an element for each change in progress

	mutex sync.Mutex
	idle  []*session
}

// admit waits until another change may start, and adds it to inUse.
func (s *sessionPool) admit(ctx context.Context) *Error {
	select {
	case s.inUse <- struct{}{}:
		return nil
	case <-ctx.Done():
		err := gaveUp(protocol.Cause(ctx), nil, false)
		if len(s.inUse) == changesMax {
			err.Message = fmt.Sprintf("the change was not sent: %d others of this client have no answer yet", changesMax)
		}
		return err
	}
}

func (s *sessionPool) put(idle *session) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if probe.Enabled {
		s.probeReturned(idle)
	}
	s.idle = append(s.idle, idle)
}

// take returns an idle session, or nil.
func (s *sessionPool) take() *session {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	last := len(s.idle) - 1
	if last < 0 {
		return nil
	}
	taken := s.idle[last]
	s.idle = s.idle[:last]
	return taken
}

// session returns an idle session, or opens one.
func (c *Client) session(ctx context.Context, traceparent string) (*session, *Error) {
	if idle := c.sessions.take(); idle != nil {
		return idle, nil
	}
	answer, err := c.retryAtLeader(ctx, func(s *server) (*api.Answer, error) {
		return s.roundTrip(ctx, traceparent, &api.Question{Request: &api.Question_OpenSession{OpenSession: &api.OpenSessionRequest{}}})
	})
	if err != nil {
		err.Unknown = false // the change itself was not sent
		return nil, err
	}
	return &session{id: answer.GetOpenSession().GetId(), sequence: mathrand.Uint64N(1 << 62), cluster: c.servers.cluster.Load()}, nil
}

// change sends a change to the leader, which applies it exactly once.
func (c *Client) change(ctx context.Context, name string, question func(*api.Session) *api.Question) (*api.Answer, error) {
	return c.changeIf(ctx, name, 0, question)
}

// changeIf is change on the condition of a revision, which belongs to the client's cluster at the time of the call.
func (c *Client) changeIf(ctx context.Context, name string, revision uint64, question func(*api.Session) *api.Question) (*api.Answer, error) {
	w := write{name: name, question: question, revision: revision, cluster: c.servers.cluster.Load()}
	return c.send(ctx, &w)
}

// A write is a change on its way.
type write struct {
	name         string
	question     func(*api.Session) *api.Question
	commandBytes int // for a custom machine
	// revision, unless 0, belongs to the cluster. After an answer, that is the one that gave it.
	revision, cluster uint64

	// A write that is resumable keeps its session if the outcome is unknown, so that sending it again can still tell.
	resumable bool
	kept      *session
}

// send repeats a write until it has an answer, or no further attempt can get one.
func (c *Client) send(ctx context.Context, w *write) (_ *api.Answer, failure error) {
	traceparent, end := c.trace(ctx, w.name)
	defer func() { end(failure) }()
	if err := c.sessions.admit(ctx); err != nil {
		return nil, err
	}
	defer func() { <-c.sessions.inUse }()
	for {
		session, err := c.sessionFor(ctx, traceparent, w)
		if err != nil {
			return nil, err
		}
		answer, err := c.retryAtLeader(ctx, func(s *server) (*api.Answer, error) {
			if err := s.checkLength(ctx, "command", w.commandBytes); err != nil {
				return nil, err
			}
			numbered := &api.Session{Id: session.id, Sequence: session.sequence}
			return s.roundTripIn(ctx, session.cluster, traceparent, w.question(numbered))
		})
		if err != nil && w.kept != nil {
			err.Unknown = true
		}
		w.kept = nil
		switch {
		case err == nil:
			w.cluster = session.cluster
			c.sessions.put(session)
			return answer, nil
		case err.Reason == protocol.SessionEnded || err.Reason == protocol.SessionOvertaken: // by another client
			if !err.Unknown { // no earlier attempt can have succeeded
				continue
			}
		case err.Unknown && w.resumable:
			w.kept = session
		default:
			c.sessions.put(session) // once its next command is applied, this one can't be any more
		}
		return nil, err
	}
}

// sessionFor returns a session whose last number is that of a write.
func (c *Client) sessionFor(ctx context.Context, traceparent string, w *write) (*session, *Error) {
	if w.kept != nil {
		return w.kept, nil
	}
	session, err := c.session(ctx, traceparent)
	if err != nil {
		return nil, err
	}
	if w.revision != 0 && w.cluster != 0 && c.servers.cluster.Load() != w.cluster {
		c.sessions.put(session)
		return nil, &Error{Reason: protocol.WrongCluster, code: codes.FailedPrecondition, Message: fmt.Sprintf(
			"revision %d belongs to cluster %016x, which was replaced by another one: read again", w.revision, w.cluster)}
	}
	session.next()
	return session, nil
}
