package service

import (
	"errors"
	"strings"

	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
)

// A refusalRecorder tells the flight recorder why a client is refused, where the service knows that. It only gives
// `driftless explain` a cause: a [failureCounter] counts all failures. Nil records nothing.
type refusalRecorder func(recording.Kind)

func (r refusalRecorder) note(why recording.Kind) {
	if r != nil {
		r(why)
	}
}

// noteAdmission takes the result of [refusalOf] that a client gets. A request may be checked several times before that.
func (r refusalRecorder) noteAdmission(err error) {
	if err == nil {
		return
	}
	switch reason, _ := errorinfo.Reason(err); {
	case reason == protocol.QuotaExceeded:
		r.note(recording.FullQuota)
	case reason == protocol.Restoring:
		r.note(recording.Restoring)
	case reason == protocol.Stopped: // The leader of a custom machine saves its state before it hands over.
		r.note(recording.Transferring)
	case errors.Is(err, errTooMuchPending):
		r.note(recording.Overload)
	}
}

// noteHandshake leaves out connections that merely end, as those of a load balancer's checks do.
func (r refusalRecorder) noteHandshake(err error) {
	if errors.Is(err, errPlaintext) || strings.Contains(err.Error(), "certificate") { // A client's alert has no type.
		r.note(recording.ClientCertificate)
	}
}

// noteUnreachable takes the client address of a member to which a request could not be forwarded.
func (h *host) noteUnreachable(address string) {
	if leader, _ := h.owned.Leader(); leader.Address == address {
		h.recorder.note(recording.NotForwarded)
	}
}

// noteMisdirected takes the error of a request that was forwarded to the leader's address. A server that answers
// there, and names that same address as the leader's, shows that the address leads to the wrong server.
func (h *host) noteMisdirected(leader string, err error) {
	reason, details := errorinfo.Reason(err)
	if reason == protocol.NotLeader && leader != "" && details[protocol.LeaderAddress] == leader {
		h.noteUnreachable(leader)
	}
}
