package service_test

import (
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// The third member meets peers that have left their initial state, so it can know that its own copy is in doubt.
func TestALateMemberNeverServesItsOwnCopyOnceItHasMetRestartedPeers(t *testing.T) {
	rows := strings.Repeat("r", 4<<20)
	withLedgerFiles(t, [3]string{}, [3]string{rows + " ours", rows + " ours", rows + " mine"}, func(l *ledgerFiles) {
		l.Start()
		l.bootstrap(1, 2)
		expect.Success(l, l.write(" new"))
		time.Sleep(time.Second)
		for id := raft.ID(1); id <= 2; id++ {
			expect.Success(l, l.Services[id].Server().Compact(l.Ctx))
			time.Sleep(time.Second)
			l.Restart(id)
			l.Network.Impair(memhosts.Host(id), memhosts.Host(3), memnet.Impairment{ByteTime: 4 * time.Microsecond})
		}
		time.Sleep(3 * time.Second)
		l.bootstrap(3)
		var got string
		read := func() { got = strings.TrimPrefix(string(l.files[3].Query(nil)), rows) }
		for second := 1; second <= 30; second++ {
			time.Sleep(time.Second)
			_ = l.Services[3].Server().Read(fixtures.WithTimeout(l.Cluster, 100*time.Millisecond), raft.Stale, read)
			if got == " mine" {
				l.Fatalf("after %d seconds: got the member's own copy, want the cluster's state or an error", second)
			}
		}
		if want := " ours new"; got != want {
			l.Errorf("in the end: got %q, want %q", got, want)
		}
	})
}

func TestTheSourceGetsTheStateBackIfItsDatabaseWasEmptiedBeforeItsFirstSnapshot(t *testing.T) {
	withLedgerFiles(t, [3]string{"a", "a", "a"}, equalRows, func(l *ledgerFiles) {
		l.Start()
		for _, file := range l.files {
			file.setSaveTime(25 * time.Second)
		}
		l.bootstrap(1, 2, 3)
		expect.Success(l, l.write(" new"))
		source := l.Leader()
		time.Sleep(time.Second)
		l.Kill(source)
		l.files[source] = &ledgerFile{head: "a"}
		l.Start(source)
		time.Sleep(3 * time.Second)
		expect.Success(l, l.write(" more"))
		time.Sleep(time.Minute)
		expect.Success(l, l.Services[source].Barrier(fixtures.WithTimeout(l.Cluster, time.Minute)))
		if got, want := len(l.files[source].Query(nil)), len(manyRows+" new more"); got != want {
			l.Errorf("got %d bytes after a barrier, want %d", got, want)
		}
	})
}
