//go:build unix

package server

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestABlockedJournalFileDoesNotBlockTheServer(t *testing.T) {
	directory := t.TempDir()
	s := startSingleServer(t, &Config{Directory: directory, JournalBytes: 8 * 64 << 10, ElectionTimeout: time.Second})
	second := filepath.Join(directory, datadir.JournalPrefix+"0000000000000002")
	if err := syscall.Mkfifo(second, 0o600); err != nil { // it can't be opened before it has a reader
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range 20_000 { // more than one file holds
		if err := s.server.Read(ctx, raft.Stale, func() {}); err != nil {
			t.Error(err)
			break
		}
	}
	reader, err := os.OpenFile(second, os.O_RDWR, 0) // such a reader does not see the end of the file
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	go func() { _, _ = io.Copy(io.Discard, reader) }() // it ends when the file is closed
	if err := s.server.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestTheFlightRecorderResumesOnceThereIsSpace(t *testing.T) {
	const full = "/dev/full"
	if _, err := os.Stat(full); err != nil {
		t.Skipf("only a system with %s has a disk that is always full", full)
	}
	virtualtime.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		config := onRealDisk(t, &Config{JournalBytes: 8 * 64 << 10, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		directory := config.Directory
		s, err := New(config, contract.NewMachine())
		if err != nil {
			t.Fatal(err)
		}
		if err := (&runningServer{server: auditedServer{Server: s}}).identify(contract.Member{Server: 1}, []contract.Member{{Server: 1}}); err != nil {
			t.Fatal(err)
		}
		for _, number := range "234" {
			if err := os.Symlink(full, filepath.Join(directory, datadir.JournalPrefix+"000000000000000"+string(number))); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			for range 2_000 { // in all more than one file holds
				if err := s.Read(t.Context(), raft.Stale, func() {}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
		var names []string
		for _, path := range Journals(directory) {
			names = append(names, filepath.Base(path))
		}
		if len(names) < 2 || names[0] != datadir.JournalPrefix+"0000000000000001" || names[1] != datadir.JournalPrefix+"0000000000000005" {
			t.Errorf("these were recorded: %v", names)
		}
		if said := strings.Count(log.String(), "the flight recorder can't write"); said != 1 {
			t.Errorf("it was said %d times that nothing is recorded:\n%s", said, &log)
		}
	})
}

func TestJournalsThatCanNotBeWrittenAreRemovedAndLoggedOnce(t *testing.T) {
	for target, cause := range map[string]string{"missing/file": "no such file or directory", "/dev/full": "no space left on device"} {
		if _, err := os.Stat(target); err != nil && filepath.IsAbs(target) {
			continue
		}
		fixtures.RunInVirtualTime(t, func(t *testing.T) {
			s := startRecording(buildRealStore(t, membersOf("vvv")), 1<<20)
			r := s.recorder
			for _, first := range []uint64{2, 5} {
				s.recordInput(journalFlush)
				mustSucceed(t, os.Symlink(target, r.directory.Path(r.name(first))), os.Symlink(target, r.directory.Path(r.name(first+1))))
				r.end()
				for r.number < first+2 && time.Since(s.leaders.lastRoleAt) < time.Minute {
					s.recordInput(journalRetry)
				}
				s.recordInput(journalFlush)
				if !strings.Contains(s.Text(), cause) {
					t.Errorf("logged %q, want the cause %s", s.Text(), cause)
				}
				s.ExpectCount(1, `WARN msg="the flight recorder can't write" error=`)
				s.Take("")
			}
			s.stop()
			s.expectJournals(target, 1, 4, 7)
			descriptors, _ := filepath.Glob("/proc/self/fd/*")
			for _, descriptor := range descriptors {
				if name, _ := os.Readlink(descriptor); strings.HasPrefix(name, r.directory.String()) {
					t.Errorf("%s is still open", name)
				}
			}
		})
	}
}
