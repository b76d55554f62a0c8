package service_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// unsavedSample has three servers that began with the text "old", acknowledged the command " new", and have no snapshot.
const unsavedSample = "0.14.0/unsaved"

func withUnsavedSample(t *testing.T, test func(*diaries)) {
	t.Helper()
	withDiaries(t, false, [3]string{"old", "old", "old"}, func(d *diaries) {
		folder := released.Unpack(d, unsavedSample)
		for id := raft.ID(1); id <= 3; id++ {
			d.CopyIn(id, filepath.Join(folder, fmt.Sprint(id)))
		}
		test(d)
	})
}

// replaceThird wipes server 3, and has the leader add it again with an empty state machine.
func (d *diaries) replaceThird() error {
	d.Kill(3)
	d.Disk(3).Wipe()
	d.texts[3] = ""
	d.Start(3)
	time.Sleep(5 * time.Second)
	member, added := raft.Member{ID: 3, Incarnation: 2}, d.Services[3].Server()
	expect.Success(d, added.Join(d.Ctx, &raft.Identity{Cluster: d.Status(1).Identity.Cluster, Self: member}))
	return d.Services[d.Leader()].Server().AddVoter(d.Ctx, member, added.Address())
}

func TestAReleasedClusterWithoutASnapshotKeepsItsWritesAndSavesItsInitialState(t *testing.T) {
	t.Parallel()
	withUnsavedSample(t, func(d *diaries) {
		d.Start()
		for id := raft.ID(1); id <= 3; id++ {
			d.expectText(id, "old new")
		}
		expect.Success(d, d.replaceThird())
		clear(d.texts)
		for id := raft.ID(1); id <= 3; id++ {
			d.Restart(id)
			d.expectText(id, "old new")
		}
	})
}

func TestAReleasedClusterThatCannotSaveServesButRefusesANewMember(t *testing.T) {
	t.Parallel()
	withUnsavedSample(t, func(d *diaries) {
		d.hook = func(callback string, _ []byte) {
			if callback == "Snapshot" {
				panic("not implemented")
			}
		}
		d.Start()
		d.expectText(1, "old new")
		expect.Outcome(d.T, d.replaceThird(), "", "a new member needs a snapshot")
		d.expectText(2, "old new")
		for id := raft.ID(1); id <= 3; id++ { // The cluster's last check would compare snapshots.
			d.Kill(id)
			delete(d.Services, id)
		}
	})
}

func TestAReleasedClusterThatCannotSaveForAnHourKeepsItsLeaderAndThenTakesANewMember(t *testing.T) {
	t.Parallel()
	lasts := slow.Pick(time.Minute, time.Hour)
	withUnsavedSample(t, func(d *diaries) {
		repairedAt := time.Now().Add(lasts)
		d.hook = func(callback string, _ []byte) {
			if callback == "Snapshot" && time.Now().Before(repairedAt) {
				panic("not implemented")
			}
		}
		d.Ctx = d.Context() // The cluster's own context would end too soon.
		d.Start()
		d.awaitReady(1, 2, 3)
		expectSameTerm, writer := fixtures.ExpectSameTerm(d.Cluster), d.NewClient()
		for range 6 {
			expect.Success(d, expect.ErrOf(writer.Apply(fixtures.WithTimeout(d.Cluster, time.Second), []byte("."))))
			time.Sleep(lasts / 6)
		}
		expectSameTerm()
		if got := len(d.Logged(1).Lines("")); got > 100 {
			d.Errorf("got %d lines in the log, want at most 100", got)
		}
		expect.Success(d, d.replaceThird())
		d.expectText(3, "old new......")
	})
}

func TestRecoveringAReleasedDirectoryWithoutASnapshotWarnsOfItsInitialData(t *testing.T) {
	var backup bytes.Buffer
	found, err := server.Recover(filepath.Join(released.Unpack(t, unsavedSample), "1"), 0, &backup)
	expect.Success(t, err)
	if want := "it has no snapshot"; !strings.Contains(fmt.Sprint(found.Warning), want) || !strings.Contains(backup.String(), " new") {
		t.Errorf("got the warning %v and the backup %q, want %q and the command", found.Warning, &backup, want)
	}
}
