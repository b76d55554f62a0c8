package client

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// If all members fall silent together, the cluster has probably paused. Whatever a thousand clients send meanwhile is
// waiting for the servers when they resume, and delays the election and the renewals of locks. So the client holds
// back for a while.
//
// A firewall that has dropped all connections causes the same silence, and then the wait could cost a lock. Only a new
// connection can tell the two cases apart, but TLS handshakes are what a resuming server can least afford. So the
// client sends one liveness probe, which a running server answers without a handshake. If the client has opened a
// connection during the silence anyway, that connection takes the place of the probe.

// A livenessProbe describes the client's latest probe. The mutex of [servers] guards the fields.
type livenessProbe struct {
	isPending          bool
	sentAt, answeredAt time.Time
}

// holdsBack reports whether a caller that has not been served since some time should still just wait. That takes a
// member with links to other members beside it, and no sign of life from any server since that time.
func (s *server) holdsBack(since time.Time) bool {
	all := s.servers
	if !s.allowForwarding.Load() || time.Since(since) >= all.holdBackTime {
		return false
	}
	all.mutex.Lock()
	defer all.mutex.Unlock()
	usable := 0
	for _, known := range all.known {
		if known.isMember && known.isUsable() {
			usable++
		}
	}
	return usable > 1 && !all.isAnyHeardSince(since) && !all.liveness.answeredAt.After(since)
}

// isAnyHeardSince needs the mutex of [servers].
func (s *servers) isAnyHeardSince(since time.Time) bool {
	return slices.ContainsFunc(s.known, func(known *server) bool { return known.link().isHeardSince(since) })
}

// probeLiveness finds out in the background whether a caller is right to hold back. One silence gets only one probe,
// however long the silence lasts and however many callers wait.
func (s *server) probeLiveness(since time.Time) {
	all := s.servers
	all.mutex.Lock()
	defer all.mutex.Unlock()
	if all.context.Err() != nil || all.liveness.isPending || !all.isAnyHeardSince(all.liveness.sentAt) {
		return
	}
	all.liveness.isPending = true
	all.tasks.Go(func() {
		ctx, cancel := context.WithDeadline(all.context, since.Add(all.holdBackTime))
		defer cancel()
		isDue := pause(ctx, livenessDelay-time.Since(since)) == nil && s.holdsBack(since) && s.takeLivenessProbe(since)
		// A cluster that resumes answers on the old connections too, and then no caller needs to be woken.
		all.endLivenessProbe(isDue && s.reacts(ctx) && s.holdsBack(since))
	})
}

// takeLivenessProbe reports whether a probe could tell anything new, and the limit on connections allows a probe.
func (s *server) takeLivenessProbe(since time.Time) bool {
	s.servers.mutex.Lock()
	defer s.servers.mutex.Unlock()
	if slices.ContainsFunc(s.servers.known, func(known *server) bool {
		return known.isMember && known.link().isOpen() && known.link().socket.Load().openedAt.After(since)
	}) {
		return false
	}
	s.servers.liveness.sentAt = time.Now()
	return s.spareBudget.take()
}

func (s *servers) endLivenessProbe(isAnswered bool) {
	s.mutex.Lock()
	s.liveness.isPending = false
	if isAnswered {
		s.liveness.answeredAt = time.Now()
	}
	s.mutex.Unlock()
	if isAnswered {
		s.announceService()
	}
}

// reacts reports whether a new connection is answered, closed or refused before the context ends. A paused server does
// none of these. A server that resumes may react before it answers on the old connections, so a reaction that is later
// than distance would explain is reported only after as much time again as it was overdue.
func (s *server) reacts(ctx context.Context) bool {
	dial, err := s.servers.newDialer(ctx)
	if err != nil {
		return false
	}
	if connection, err := dial(ctx, s.address); err == nil {
		hangUp := func() { _ = connection.Close() }
		defer hangUp()
		defer context.AfterFunc(ctx, hangUp)()
		dueAt := time.Now().Add(lateTime)
		// An error is a reaction too.
		_, _ = io.WriteString(connection, protocol.LivenessProbe)
		_, _ = connection.Read(make([]byte, 1))
		_ = pause(ctx, time.Since(dueAt))
	}
	return ctx.Err() == nil
}

// failuresTolerated returns how many members may fail while the others serve.
func (s *servers) failuresTolerated() int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return (len(s.members.byCluster[s.cluster.Load()].GetMembers()) - 1) / 2
}
