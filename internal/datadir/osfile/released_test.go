package osfile_test

import (
	"reflect"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// reopen opens a server's directory, whose log is closed when the test ends or before it is opened again.
func reopen(t *testing.T, path string) (*machine, *wal.Report) {
	t.Helper()
	directory, err := osfile.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = directory.Close() })
	log, report, err := wal.Open(wal.Options{SegmentBytes: 4 << 20}, directory, directory)
	if err != nil {
		t.Fatal(err)
	}
	return &machine{Log: log, directory: directory}, report
}

func TestTheLogsOfEveryReleaseOpenWholeAndTakeWrites(t *testing.T) {
	released.ForEach(t, logsOpenWholeAndTakeWrites)
}

func TestAReleasedLogWithTheChoiceOfAnInitialStateOpensWhole(t *testing.T) {
	for _, sample := range released.All(t, "chosen") {
		var want released.Log
		released.Expect(t, sample, &want)
		m, _ := reopen(t, released.Unpack(t, sample)+"/1")
		if got := released.ReadLog(m); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got\n%+v\nwant\n%+v", sample, got, want)
		}
	}
}

func logsOpenWholeAndTakeWrites(t *testing.T, release string) {
	for _, name := range []string{"server1", "server2", "server4", "founder", "waiting"} {
		t.Run(name, func(t *testing.T) {
			path := released.Unpack(t, release+"/"+name)
			var want released.Log
			released.Expect(t, release+"/"+name, &want)
			m, report := reopen(t, path)
			if got := released.ReadLog(m); !reflect.DeepEqual(got, want) || len(report.Damaged) > 0 || report.TornBytes > 0 {
				t.Fatalf("opened as\n%+v, and held\n%+v; %+v", got, want, report)
			}
			for range 3 {
				if want.Stored.Identity != (raft.Identity{}) {
					e := raft.Entry{Index: want.Stored.Last + 1, Term: want.Stored.HardState.Term, Data: []byte("later")}
					want.Stored.Last, want.Entries = e.Index, append(want.Entries, e)
					want.Stored.Written++
					m.Write(&raft.Write{Number: want.Stored.Written, Kind: raft.WriteEntries, Entries: []raft.Entry{e}})
				}
				m.settle(t)
				if err := m.directory.Close(); err != nil {
					t.Fatal(err)
				}
				m, _ = reopen(t, path)
				if got := released.ReadLog(m); !reflect.DeepEqual(got, want) {
					t.Fatalf("after a restart the log holds\n%+v, and should hold\n%+v", got, want)
				}
			}
		})
	}
}
