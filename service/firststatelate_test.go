package service_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestARestartedServerServesStaleReadsOfTheInitialStateWithoutAQuorum(t *testing.T) {
	withDiaries(t, false, [3]string{"alice", "bobby", "carol"}, func(d *diaries) {
		d.Start()
		d.Bootstrap(memcluster.ID)
		want, follower := d.texts[d.Leader()], d.Follower()
		d.expectText(follower, want)
		time.Sleep(time.Second)
		for id := raft.ID(1); id <= 3; id++ {
			d.Kill(id)
		}
		d.Start(follower)
		expect.Success(d, d.Services[follower].Server().Read(d.Ctx, raft.Stale, func() {}))
		if restored := d.Logged(follower).Lines("loaded a snapshot"); len(restored) != 2 {
			d.Errorf("got the loads %q, want one at each start", restored)
		}
	})
}

func TestAStateInMemoryMayChangeWithARestartWhileAnInitialMemberIsAbsent(t *testing.T) {
	withDiaries(t, false, [3]string{"at 10:00", "at 10:00", "at 10:00"}, func(d *diaries) {
		d.Start(1, 2)
		bootstrapAmong(d.Cluster, 3, 1, 2)
		time.Sleep(10 * time.Second)
		follower := 3 - d.Leader()
		d.texts[follower] = "at 10:01"
		d.Restart(follower)
		d.expectText(follower, "at 10:00")
	})
}

// withLateMember runs a test in which servers 1 and 2 have created a cluster, and server 3 has not started.
func withLateMember(t *testing.T, test func(*diaries)) {
	t.Helper()
	withDiaries(t, false, [3]string{manyRows + "a", manyRows + "b", manyRows + "c"}, func(d *diaries) {
		d.Start(1, 2)
		bootstrapAmong(d.Cluster, 3, 1, 2)
		d.awaitReady(1, 2)
		time.Sleep(10 * time.Second)
		test(d)
	})
}

func TestALateMemberJoinsAlthoughTheOthersNoLongerLoadTheirInitialData(t *testing.T) {
	withLateMember(t, func(d *diaries) {
		want, err := d.NewClient(1).Query(d.Ctx, nil, client.Linearizable)
		expect.Success(d, err)
		for id := raft.ID(1); id <= 2; id++ {
			d.texts[id] = "nothing"
			d.Restart(id)
		}
		d.Start(3)
		bootstrapAmong(d.Cluster, 3, 3)
		d.expectText(3, string(want))
	})
}

func TestARestartWithMoreDefaultsInMemoryWarnsOfNoLoss(t *testing.T) {
	withLateMember(t, func(d *diaries) {
		d.texts[2] += manyRows
		d.Restart(2)
		d.awaitReady(2)
		fixtures.ExpectLogged(d.Cluster, 2, "which may hold more data", 0)
	})
}

// A refusingDiary can't restore any snapshot.
type refusingDiary struct{ diary }

func (*refusingDiary) Restore(io.Reader) error { return errors.New("the schema is too new") }

func TestAFailedRestoreOfTheInitialStateReportsItsOwnError(t *testing.T) {
	withLateMember(t, func(d *diaries) {
		s := fixtures.StartWith(d.Cluster, 3, func(c *service.Config) {
			c.Machine = statemachine.Adapt(&refusingDiary{diary{text: d.texts[3]}})
		})
		bootstrapAmong(d.Cluster, 3, 3)
		expect.Outcome(d.T, s.Wait(), "", "the schema is too new")
		_ = s.Close(d.Ctx) // It returns the same error.
		delete(d.Services, 3)
	})
}

func TestALateMemberNeverServesItsOwnCopy(t *testing.T) {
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

func TestTheFounderGetsTheStateBackIfItsDatabaseWasEmptied(t *testing.T) {
	withLedgerFiles(t, [3]string{"a", "a", "a"}, equalRows, func(l *ledgerFiles) {
		l.Start()
		l.bootstrap(1, 2, 3)
		expect.Success(l, l.write(" new"))
		founder := l.Leader()
		time.Sleep(time.Second)
		l.Kill(founder)
		l.files[founder] = &ledgerFile{head: "a"}
		l.Start(founder)
		time.Sleep(3 * time.Second)
		expect.Success(l, l.write(" more"))
		time.Sleep(time.Minute)
		expect.Success(l, l.Services[founder].Barrier(fixtures.WithTimeout(l.Cluster, time.Minute)))
		if got, want := len(l.files[founder].Query(nil)), len(manyRows+" new more"); got != want {
			l.Errorf("got %d bytes after a barrier, want %d", got, want)
		}
	})
}

func TestAMemberIsReadyOnlyOnceItHasLoadedTheStateHoweverLongThatTakes(t *testing.T) {
	withLedgerFiles(t, differentHeads, equalRows, func(l *ledgerFiles) {
		l.files[3].readTime = 20 * time.Second
		l.Start()
		l.bootstrap(1, 2, 3)
		expect.Success(l, l.write(" new"))
		expect.Outcome(l.T, l.Services[3].Ready(fixtures.WithTimeout(l.Cluster, 90*time.Second)), "", "has not loaded the cluster's state")
		expect.Success(l, l.Services[3].Ready(fixtures.WithTimeout(l.Cluster, 90*time.Second)))
		if got := headOf(l.files[3]); got != "a" {
			l.Errorf("got the state with the head %q, want the founder's", got)
		}
	})
}
