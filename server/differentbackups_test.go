package server_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/backupfile"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

const firstRestoredIndex = 1 << 50

// backupsAfter returns a backup of a counter after each of the given numbers of commands.
func (v virtualServers) backupsAfter(counts ...int) (backups [][]byte) {
	v.Helper()
	source, proposed := v.startCluster(21, 1)[0], 1
	for _, count := range counts {
		for ; proposed < count; proposed++ {
			_, err := source.Propose(v.within(time.Minute), []byte("add"))
			v.succeed(err)
		}
		var file bytes.Buffer
		v.succeed(source.Backup(v.within(time.Minute), &file))
		backups = append(backups, file.Bytes())
	}
	return backups
}

// restoreOn starts a member of a new cluster of three from a backup.
func (v virtualServers) restoreOn(id raft.ID, file []byte, edit ...func(*server.Config)) *invitee {
	v.Helper()
	s := v.startOn(id, id, append(edit, knowsThreePeers)...)
	initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{memberWith(1), memberWith(2), memberWith(3)}, Voters: 0b111}
	v.succeed(s.Restore(v.Context(), bytes.NewReader(file), firstRestoredIndex, &raft.Identity{Cluster: 7, Self: memberWith(id)}, &initial))
	return s
}

func knowsThreePeers(c *server.Config) {
	c.Peers = map[raft.ID]string{1: memhosts.PeerAddress(1), 2: memhosts.PeerAddress(2), 3: memhosts.PeerAddress(3)}
}

func (s *invitee) wantValue(want uint64) {
	s.v.Helper()
	var got uint64
	if err := s.Read(s.v.within(time.Minute), raft.Linearizable, func() { got = s.machine.value }); err != nil || got != want {
		s.v.Errorf("server %d: got %d (%v), want %d", s.id, got, err, want)
	}
}

// wantStopForItsBackup checks that one of the servers has stopped because of its backup.
func (v virtualServers) wantStopForItsBackup(servers ...*invitee) {
	v.Helper()
	var got error
	for _, s := range servers {
		got = errors.Join(got, s.Close(v.Context()))
	}
	if got == nil || !strings.Contains(got.Error(), "restored from different backups") {
		v.Errorf("got %v, want a stop because of different backups", got)
	}
}

func TestServersThatWereRestoredFromDifferentBackupsFormNoCluster(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		backups := v.backupsAfter(5, 8)
		pair := []*invitee{v.restoreOn(1, backups[0]), v.restoreOn(2, backups[1])}
		time.Sleep(time.Minute)
		for _, s := range pair {
			if err := s.Read(v.within(time.Minute), raft.Linearizable, nil); err == nil {
				v.Errorf("server %d: got a read, want none", s.id)
			}
		}
		v.wantStopForItsBackup(pair...)
	})
}

func TestALateServerWithAnotherBackupStopsAloneEvenAfterTheOthersHaveRestarted(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		backups := v.backupsAfter(5, 8)
		pair := []*invitee{v.restoreOn(1, backups[1]), v.restoreOn(2, backups[1])}
		time.Sleep(time.Minute)
		for i, s := range pair {
			s.crash()
			pair[i] = v.startOn(s.host, s.id, knowsThreePeers)
		}
		late := v.restoreOn(3, backups[0])
		time.Sleep(time.Minute)
		v.wantStopForItsBackup(late)
		for _, s := range pair {
			s.wantValue(8)
		}
	})
}

func TestServersWithTheSameBackupServeWithoutAWarning(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		if got := v.logOfRestoredPair(v.backupsAfter(5, 5)); strings.Contains(got, "other data") {
			v.Errorf("got the log\n%s\nwant no warning of other data", got)
		}
	})
}

// A program may convert its old data on each server, and save the same state as other bytes.
func TestServersWhoseBackupsDifferOnlyInTheirBytesServeWithAWarning(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		var files [2]bytes.Buffer
		for i := range files {
			v.succeed(backupfile.Write(&files[i], backupfile.Header{Cluster: uint64(i)}, func(to io.Writer) error {
				return binary.Write(to, binary.LittleEndian, uint64(5))
			}))
		}
		if got := v.logOfRestoredPair([][]byte{files[0].Bytes(), files[1].Bytes()}); !strings.Contains(got, "other data") {
			v.Errorf("got the log\n%s\nwant a warning of other data", got)
		}
	})
}

// logOfRestoredPair restores two servers, checks that both serve the value 5, and returns the first server's log.
func (v virtualServers) logOfRestoredPair(backups [][]byte) string {
	v.Helper()
	var log bytes.Buffer
	first := v.restoreOn(1, backups[0], func(c *server.Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	second := v.restoreOn(2, backups[1])
	time.Sleep(time.Minute)
	first.wantValue(5)
	second.wantValue(5)
	_ = first.Close(v.within(time.Minute)) // The log is complete once the server has stopped.
	return log.String()
}
