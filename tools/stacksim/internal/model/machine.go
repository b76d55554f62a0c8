package model

import (
	"hash/crc32"
	"slices"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// A machine is the model's state machine: the store, and the client sessions that deduplicate commands.
type machine struct {
	settings   *Settings
	store      Store
	sessions   []openSession // The least recently used session comes first.
	hasEvicted bool
}

type openSession struct {
	id, sequence uint64
	response     []byte
}

// An entry is a decoded log entry. For Raft's and the server's internal entries, command is nil and opens is false.
type entry struct {
	index, term, sum  uint64
	opens             bool
	inSession         bool
	session, sequence uint64
	command           *Command
}

// An effect is the result of applying an entry.
type effect struct {
	executed bool // executed says that the store ran a command. It is false for a duplicate, for example.
	response Response
	events   []Event
	reply    []byte // reply holds the exact bytes that a server's state machine must return.
}

// checksumOf returns a value by which entries are compared: the length and CRC of a command, or the kind of any other entry.
func checksumOf(e *raft.Entry) uint64 {
	if e.Kind != raft.Command {
		return uint64(e.Kind)
	}
	return uint64(len(e.Data))<<32 | uint64(crc32.ChecksumIEEE(e.Data))
}

// decodeEntry strips the headers that packages server, service and session add to a command, and decodes the rest.
func (s *Settings) decodeEntry(e *raft.Entry) entry {
	const forProgram, direct, opens = 1, 1, 1
	decoded, r := entry{index: uint64(e.Index), term: uint64(e.Term), sum: checksumOf(e)}, &reader{rest: e.Data}
	if e.Kind != raft.Command || r.number(1) != forProgram {
		return decoded
	}
	if r.number(1) != direct {
		if decoded.opens = r.number(1) == opens; decoded.opens {
			return decoded
		}
		decoded.inSession, decoded.session, decoded.sequence = true, r.number(8), r.number(8)
	}
	decoded.command = new(s.Decode(r.rest))
	return decoded
}

// These are the values of the first byte of a reply to a session's command.
const (
	sessionOpened = iota + 1
	sessionDone
	sessionTooLong
	sessionOvertaken
	sessionEnded
)

func (m *machine) apply(e *entry) effect {
	switch {
	case e.opens:
		if len(m.sessions) == m.settings.Sessions {
			m.sessions, m.hasEvicted = m.sessions[1:], true
		}
		m.sessions = append(m.sessions, openSession{id: e.index})
		return effect{reply: Response{sessionOpened, e.index}.Bytes()}
	case e.inSession:
		return m.applyInSession(e)
	case e.command != nil:
		return m.execute(e)
	}
	return effect{}
}

func (m *machine) applyInSession(e *entry) (done effect) {
	at := slices.IndexFunc(m.sessions, func(s openSession) bool { return s.id == e.session })
	if at < 0 {
		return effect{reply: []byte{sessionEnded}}
	}
	s := m.sessions[at]
	if e.sequence > s.sequence {
		done = m.execute(e)
		s.sequence, s.response = e.sequence, append([]byte{sessionDone}, done.reply...)
		if len(done.reply) > protocol.ResponseBytesMax {
			s.response = []byte{sessionTooLong}
		}
	}
	if done.reply = s.response; e.sequence < s.sequence {
		done.reply = []byte{sessionOvertaken}
	}
	m.sessions = append(slices.Delete(m.sessions, at, at+1), s)
	return done
}

func (m *machine) execute(e *entry) effect {
	done := effect{executed: true}
	if e.command.Kind == Tick {
		done.response, done.events = m.store.tick(e.command, m.settings)
	} else {
		done.response, done.events = m.store.Apply(e.index, e.command)
	}
	done.reply = m.settings.Encode(e.command, done.response)
	return done
}
