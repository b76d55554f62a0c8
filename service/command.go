package service

import (
	"fmt"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// demandOf checks a write, and encodes its command. The first byte of that is left free for the server's header.
func demandOf(w write, codec sessionCodec) demand {
	d := demand{machine: hosting.Store, write: w}
	if _, is := w.(applyOperation); is {
		d.machine = hosting.Custom
	}
	if d.bytes, d.invalid = w.check(); d.invalid != nil {
		return d
	}
	header, err := commandHeader(codec, w.GetSession(), d.bytes)
	if d.invalid = err; err == nil {
		d.command, err = w.appendCommand(header)
		d.invalid = clientError(err)
	}
	return d
}

func noSuchSession(s *api.Session) error {
	return refuse(protocol.SessionEnded, fmt.Sprintf("this cluster has no session %d, or no longer", s.GetId()))
}

// checkWrittenKey is checkKey for a write, whose key must also be UTF-8.
func checkWrittenKey(key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if !utf8.ValidString(key) {
		return refuse(protocol.BadKey, fmt.Sprintf("the key %q is not UTF-8", key))
	}
	return nil
}

// bytesToReserve returns how many bytes to reserve for an item. A value above the limit is refused when its command is
// encoded: see checkSizeLimits in package kv.
func bytesToReserve(key string, value []byte) int {
	return len(key) + min(len(value), kv.ValueBytesMax)
}

// commandHeader returns what precedes a command of the machine: a byte that is free for the server, the command's kind,
// and the session's header if there is a session. It has capacity for the whole command, so that a long value is
// copied only once.
func commandHeader(codec sessionCodec, s *api.Session, bytes int) ([]byte, error) {
	header := make([]byte, 2, 1+headerBytes+bytes)
	if s == nil {
		header[1] = directCommand
		return header, nil
	}
	index, sequence, err := codec.decode(s)
	if err != nil {
		return nil, err
	}
	header = header[:2+session.HeaderBytes]
	header[1] = sessionCommand
	session.PutCommand(header[2:], index, sequence, 0)
	return header, nil
}

// answerOf converts the state machine's response to a write into the answer for the client.
func answerOf(w write, response []byte) (*api.Answer, error) {
	if s := w.GetSession(); s != nil {
		var status session.Status
		switch status, _, response = session.ParseResponse(response); {
		case status == session.Done:
		case status == session.Ended, status == session.StaleSequence && !isEncoded(s.GetId()): // an unencoded number may be another cluster's
			return nil, noSuchSession(s)
		case status == session.StaleSequence:
			return nil, refuse(protocol.SessionOvertaken, fmt.Sprintf("session %d already has a later command than %d", s.GetId(), s.GetSequence()))
		case status == session.TooLong:
			return nil, responseTooLong(protocol.ResponseBytesMax)
		default:
			return nil, refuse(protocol.Internal, "a command was not carried out: "+status.String())
		}
	}
	return w.answer(response)
}

// outcomeOf decodes a response of the store: whether the command has changed it, and a revision.
func outcomeOf(response []byte) (changed bool, revision uint64, err error) {
	outcome, revision := kv.ParseResponse(response)
	if outcome == kv.Malformed || outcome == kv.TooLarge {
		return false, 0, refuse(protocol.Internal, "the store did not accept a command: "+outcome.String())
	}
	return outcome == kv.Done, revision, nil
}
