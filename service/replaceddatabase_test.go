package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
)

var (
	equalRows      = [3]string{manyRows, manyRows, manyRows}
	differentHeads = [3]string{"a", "b", "c"}
)

func TestEveryDatabaseThatIsReplacedHasItsOwnCopy(t *testing.T) {
	withLedgerFiles(t, differentHeads, [3]string{manyRows, "", ""}, func(l *ledgerFiles) {
		l.growFromFirst()
		l.files[2].mutex.Lock()
		othersRecords := l.files[2].records // A commit replaces the map, and does not change it.
		l.files[2].mutex.Unlock()
		for i, placed := range []*ledgerFile{
			{rows: "the only copy"},
			{rows: "another member's rows", records: othersRecords},
		} {
			want := placed.rows
			l.Kill(3)
			l.files[3] = placed
			l.Start(3)
			l.expectAllToServe(equalRows, "")
			got, err := l.ReadFile(3, memcluster.Path(fmt.Sprintf(datadir.FurtherFirstState, i+2)))
			if !strings.Contains(string(got), want) {
				l.Errorf("got the backup %q and %v, want one with %q", got, err, want)
			}
		}
	})
}

// replacedDuringARestart interrupts the restore of server 3. Before the restart, it passes the server's database to a
// function. It returns the names of the server's backups.
func replacedDuringARestart(t *testing.T, reopen func(*ledgerFile)) (backups []string) {
	t.Helper()
	withLedgerFiles(t, differentHeads, equalRows, func(l *ledgerFiles) {
		l.Start()
		l.bootstrap(1, 2)
		expect.Success(l, l.write(" new"))
		l.files[3].readTime = 10 * time.Second
		l.bootstrap(3)
		time.Sleep(15 * time.Second)
		l.Kill(3)
		_, err := l.ReadFile(3, memcluster.Path("first-state.restoring")) // Later releases must find this name.
		expect.Success(l, err)
		reopen(l.files[3])
		l.Start(3)
		l.Until("server 3 has the cluster's state", func() bool { return l.Services[3].Barrier(l.Ctx) == nil })
		entries, err := l.Files(3).ReadDir(memcluster.Directory)
		expect.Success(l, err)
		for _, entry := range entries {
			if strings.HasPrefix(entry.Name(), "first-state") {
				backups = append(backups, entry.Name())
			}
		}
	})
	slices.Sort(backups)
	return backups
}

func TestARestartDuringARestoreLeavesOneCopyOfTheDatabase(t *testing.T) {
	got := replacedDuringARestart(t, func(file *ledgerFile) { file.head = "C" })
	if want := []string{"first-state.backup"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestADatabaseThatIsExchangedDuringARestoreHasItsOwnCopy(t *testing.T) {
	got := replacedDuringARestart(t, func(file *ledgerFile) { file.rows = manyRows + manyRows[:1000] })
	if want := []string{"first-state-2.backup", "first-state.backup"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestANewMemberWhoseFailedSaveShowsDataKeepsIt(t *testing.T) {
	withLedgerFiles(t, [3]string{}, unequalRows, func(l *ledgerFiles) {
		l.files[3].cannotEnd = true
		l.growFromFirst()
		l.expectToRefuseAndKeep(3, unequalRows[2])
	})
}

func (l *ledgerFiles) expectToRefuseAndKeep(id raft.ID, rows string) {
	l.Helper()
	err := l.Services[id].Close(l.Ctx)
	if got := string(l.files[id].Query(nil)); got != rows || !strings.Contains(fmt.Sprint(err), "left as it is") {
		l.Errorf("got %v, and its own rows: %t, want a refusal and its own rows", err, got == rows)
	}
}

func TestAnInitialMemberKeepsADatabaseThatCannotBeSavedAcrossRestarts(t *testing.T) {
	withLedgerFiles(t, [3]string{}, [3]string{"", "", manyRows}, func(l *ledgerFiles) {
		l.files[3].cannotSave.Store(true)
		_ = waysToCreate["Bootstrap with a late member"](l)
		time.Sleep(10 * time.Second)
		_ = l.Services[3].Close(l.Ctx) // It returns the first refusal.
		l.Kill(1)
		l.Kill(2)
		l.Start()
		time.Sleep(10 * time.Second)
		l.expectToRefuseAndKeep(3, manyRows)
	})
}

func TestADatabaseWithoutAnyBytesIsNotCopied(t *testing.T) {
	withDiaries(t, true, [3]string{}, func(d *diaries) {
		d.database = noRecords{}
		d.startAndApply("new")
		time.Sleep(5 * time.Second)
		d.Restart(1) // From now on no server presents its initial state.
		d.Restart(2)
		d.Kill(3)
		d.Disk(3).Wipe()
		d.Start(3)
		d.expectText(3, "new")
		if _, err := d.ReadFile(3, memcluster.Path(datadir.FirstState)); err == nil {
			d.Errorf("got a copy, want none")
		}
	})
}

func TestAMemberWithoutSpaceForItsCopyAndTheRestoreStopsUntilItHasThatSpace(t *testing.T) {
	rows := strings.Repeat("r", 8<<20)
	withLedgerFiles(t, differentHeads, [3]string{rows, rows, rows}, func(l *ledgerFiles) {
		l.Start()
		l.Disk(3).SetFree(28 << 20)
		l.bootstrap(1, 2)
		expect.Success(l, l.write(" new"))
		l.bootstrap(3)
		expect.Outcome(l.T, l.Services[3].Wait(), "", "the backup and the restore need")
		l.expectToRefuseAndKeep(3, rows)
		l.Disk(3).SetFree(1 << 30)
		l.Start(3)
		l.Until("server 3 has the cluster's state", func() bool { return headOf(l.files[3]) == "a" })
	})
}
