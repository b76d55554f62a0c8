package requests

import (
	"fmt"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// demandOf validates a write and encodes its command, whose first byte is left free for the server's header. If the
// write is invalid, the demand carries the error, so that admission reports it in the usual order.
func demandOf(w operations.Write, codec sessionCodec) demand {
	d := demand{machine: hosting.Store, write: w}
	if _, is := w.(operations.Apply); is {
		d.machine = hosting.Custom
	}
	d.bytes, d.invalid = w.Check()
	if d.invalid != nil {
		return d
	}
	header, err := commandHeader(codec, w.GetSession(), d.bytes)
	d.invalid = err
	if err == nil {
		d.command, err = w.AppendCommand(header)
		d.invalid = apierror.Of(err)
	}
	return d
}

func noSuchSession(s *api.Session) error {
	return apierror.New(protocol.SessionEnded, fmt.Sprintf("this cluster has no session %d: the session has ended, or never existed", s.GetId()))
}

// commandHeader returns what precedes a command of the state machine: a byte that is left free for the server, the
// command's kind, and the session's header if there is a session. The slice has capacity for a command of the given
// size, so that a long value is copied only once.
func commandHeader(codec sessionCodec, s *api.Session, bytes int) ([]byte, error) {
	header := make([]byte, 2, 1+hosted.HeaderBytes+bytes)
	if s == nil {
		header[1] = hosted.DirectCommand
		return header, nil
	}
	index, sequence, err := codec.decode(s)
	if err != nil {
		return nil, err
	}
	header = header[:2+session.HeaderBytes]
	header[1] = hosted.SessionCommand
	session.PutCommand(header[2:], index, sequence, 0)
	return header, nil
}

// answerOf converts the state machine's response to a write into the response for the client. If the write has a
// session, the session table's status comes first, and any status other than Done becomes an error.
func answerOf(w operations.Write, response []byte) (*api.Answer, error) {
	if s := w.GetSession(); s != nil {
		var status session.Status
		status, _, response = session.ParseResponse(response)
		switch {
		case status == session.Done:
		case status == session.Ended, status == session.StaleSequence && !IsEncoded(s.GetId()):
			// An unencoded ID with a stale sequence number may belong to another cluster's session, so the client is
			// told that its session has ended.
			return nil, noSuchSession(s)
		case status == session.StaleSequence:
			return nil, apierror.New(protocol.SessionOvertaken, fmt.Sprintf("session %d already has a later command than %d",
				s.GetId(), s.GetSequence()))
		case status == session.TooLong:
			return nil, responseTooLong(protocol.ResponseBytesMax)
		default:
			return nil, apierror.New(protocol.Internal, "a command was not carried out: "+status.String())
		}
	}
	return w.Answer(response)
}
