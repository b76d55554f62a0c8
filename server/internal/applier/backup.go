package applier

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

// readBackup is [State.read] for the first snapshot of a restored cluster.
func (s *State) readBackup(from io.Reader, ofStore bool, metadata *loadedMetadata) (damage statemachine.Damage) {
	metadata.Addresses, metadata.MachineVersion = map[raft.ID]peers.Addresses{}, 1
	metadata.ClusterVersion, metadata.HasDigest = streamClusterVersion, true
	defer s.hosted.Sessions.LoadSessions(nil)
	if ofStore {
		damage, metadata.refusal = s.hosted.LoadProgram(from, metadata.Applied)
		return damage
	}
	return backupfile.Read(from, func(h backupfile.Header, contents io.Reader) statemachine.Damage {
		metadata.MachineVersion = max(1, h.MachineVersion)
		if metadata.refusal = s.checkVersion(metadata.MachineVersion); metadata.refusal != nil {
			return statemachine.UnknownVersion
		}
		if h.Contents != backupfile.State {
			metadata.Replayed = metadata.Applied
			return s.replayBackup(bufio.NewReader(contents))
		}
		damage, metadata.refusal = s.hosted.LoadProgram(contents, metadata.Applied)
		return damage
	})
}

// replayBackup loads the snapshot of a recovered directory, and applies its commands. Without a snapshot it relies on
// the machine's first state, which holds because no entry precedes the backup.
func (s *State) replayBackup(from io.Reader) statemachine.Damage {
	var bytes int64
	if binary.Read(from, binary.LittleEndian, &bytes) != nil {
		return statemachine.Truncated
	}
	if bytes != 0 {
		if damage := s.read(io.LimitReader(from, bytes), &loadedMetadata{}); damage != statemachine.Intact {
			return damage
		}
	}
	for {
		var index uint64
		err := binary.Read(from, binary.LittleEndian, &index)
		if errors.Is(err, io.EOF) {
			return statemachine.Intact
		}
		command, unread := readCounted(from)
		if err != nil || unread != nil {
			return statemachine.Truncated
		}
		s.execute(raft.Index(index), command)
	}
}
