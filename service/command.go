package service

import (
	"fmt"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// commandOf checks a write and returns its command. The first byte is left free for the server's header.
func (k *keyValueServer) commandOf(w write, codec sessionCodec) ([]byte, error) {
	_, isForCustom := w.(applyOperation)
	if err := k.checkMachine(isForCustom); err != nil {
		return nil, err
	}
	if k.awaitsVoters.Load() {
		return nil, awaitingVoters()
	}
	bytes, err := w.check()
	if err == nil {
		err = k.admit(w, bytes)
	}
	if err != nil {
		return nil, err
	}
	header, err := commandHeader(codec, w.GetSession(), bytes)
	if err != nil {
		return nil, err
	}
	command, err := w.appendCommand(header)
	return command, clientError(err)
}

// admit returns an error if the state of the cluster forbids a valid write.
func (k *keyValueServer) admit(w write, bytes int) error {
	if _, restores := w.(restoreOperation); !restores {
		if err := k.checkRestored(); err != nil {
			return err
		}
	}
	// A restored cluster assigns no unencoded numbers. This one is of the original, whose commands may be in the backup.
	if s := w.GetSession(); s != nil && !isEncoded(s.GetId()) && k.restoreRecord() != nil {
		return noSuchSession(s)
	}
	return k.checkQuota(w, bytes)
}

func noSuchSession(s *api.Session) error {
	return refuse(protocol.SessionEnded, fmt.Sprintf("this cluster has no session %d, or no longer", s.GetId()))
}

// awaitingVoters returns the error of a server with [Config.Members] that is not ready yet. Unlike NO_CLUSTER it passes, so
// clients try again.
func awaitingVoters() error {
	return refuse(protocol.NoLeader, "this server is joining its cluster, or waits for other members to join")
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
			return nil, responseTooLong()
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
