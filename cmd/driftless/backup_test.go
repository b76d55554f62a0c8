package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/released"
	"github.com/driftless-raft/driftless/internal/slow"
	"github.com/driftless-raft/driftless/internal/virtualtime"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// slowPieces come from a cluster that takes its time.
type slowPieces struct {
	grpc.ServerStreamingClient[api.BackupResponse]
	ctx  context.Context
	left int
	each time.Duration
}

func (s *slowPieces) Recv() (*api.BackupResponse, error) {
	if s.left--; s.left < 0 {
		return nil, io.EOF
	}
	select {
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	case <-time.After(s.each):
		return &api.BackupResponse{Piece: []byte("piece")}, nil
	}
}

// slowFile is where they are written, which takes time as well.
type slowFile struct{ bytes.Buffer }

func (s *slowFile) Write(piece []byte) (int, error) {
	time.Sleep(time.Hour)
	return s.Buffer.Write(piece)
}

func TestABackupTimesOutOnlyWithoutProgress(t *testing.T) {
	for each, whole := range map[time.Duration]bool{9 * time.Second: true, 11 * time.Second: false} {
		virtualtime.Test(t, func(t *testing.T) {
			b := backupCommand{targetCluster: targetCluster{Timeout: 10 * time.Second, timeoutPerStep: true}}
			ctx, end := b.withTimeout(t.Context())
			defer end()
			var file slowFile
			_, err := copyPieces(untimedWriter{&file, &b.targetCluster}, &api.BackupResponse{Piece: []byte("first")}, &slowPieces{ctx: ctx, left: 100, each: each})
			if whole != (err == nil) || whole != (file.Len() == 5+100*5) {
				t.Errorf("of pieces that take %v each %d bytes have come, %v", each, file.Len(), err)
			}
			if !whole && !strings.HasPrefix(b.explainError(ctx, err), "nothing has happened for 10s") {
				t.Error(b.explainError(ctx, err))
			}
		})
	}
}

func TestAnInterruptedRestoreContinuesWithTheSameCommand(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	const keys = 20_000
	store := kv.New(1)
	for i := range keys {
		put, err := kv.Put(fmt.Sprintf("key%05d", i), make([]byte, 200))
		if err != nil {
			t.Fatal(err)
		}
		store.Apply(1, put)
	}
	backup := make([]byte, store.SnapshotBytes())
	store.Save(backup)
	u := newUser(t)
	file := filepath.Join(u.home, "backup")
	if err := os.WriteFile(file, backup, 0o600); err != nil {
		t.Fatal(err)
	}
	places, _ := u.servers(1, 1)
	u.mustRun("context add new " + address(places[0]))

	cut := u.command("cluster", "restore", file, places[0])
	if err := cut.Start(); err != nil {
		t.Fatal(err)
	}
	u.until("some keys are there", func() bool { return u.status().Items > 0 })
	if err := cut.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cut.Wait()
	var rest restoreResult
	if err := json.Unmarshal([]byte(u.mustRun("cluster restore --json "+file+" "+places[0])), &rest); err != nil {
		t.Fatal(err)
	}
	if rest.Present == 0 || rest.Restored+rest.Present != keys {
		t.Errorf("the second time: %+v, of %d keys", rest, keys)
	}

	u.mustRun("kv del key00000")
	if code, _, said := u.run("cluster restore " + file + " " + places[0]); code != exitRefused || !strings.Contains(said, "no cluster was created") || !strings.Contains(said, "back it up") {
		t.Errorf("into a cluster in use: exit code %d, %s", code, said)
	}
}

// backupOf writes a backup of keys with the value "saved".
func (u *user) backupOf(keys ...string) (file string) {
	u.Helper()
	store := kv.New(1)
	for _, key := range keys {
		put, err := kv.Put(key, []byte("saved"))
		if err != nil {
			u.Fatal(err)
		}
		store.Apply(1, put)
	}
	file = filepath.Join(u.home, "backup")
	if err := os.WriteFile(file, encodeBackup(store), 0o600); err != nil {
		u.Fatal(err)
	}
	return file
}

func TestARestoreNamesAKeyThatAClientHasCreatedFirst(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put a saved") // as an interrupted restore leaves it
	u.mustRun("kv put counter 1")
	code, _, said := u.run("cluster restore " + u.backupOf("a", "b", "counter") + " 1=" + localAddress(u.port+101))
	if code != exitUnknown || !strings.Contains(said, `written 1 key meanwhile, such as "counter"`) {
		t.Errorf("exit code %d, %s", code, said)
	}
}

func TestASecondBackupIsNotMergedWithTheOneThatCreatedTheCluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 1)
	u.mustRun("context add new " + address(places[0]))
	for range 2 {
		u.mustRun("cluster restore " + u.backupOf("deleted", "kept") + " " + places[0])
	}
	u.expect("cluster restore "+u.backupOf("added", "kept")+" "+places[0], exitRefused, "created for another backup")
	if keys := u.mustRun("kv list --keys"); keys != "deleted\nkept" {
		t.Errorf("the keys are %q", keys)
	}
}

func TestARestoreRightAfterARestartBringsNoDeletedKeyBack(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add new " + address(places[0]))
	restore := "cluster restore " + u.backupOf("a", "b") + " " + strings.Join(places, " ")
	u.mustRun(restore)
	u.mustRun("kv del b")
	for _, end := range ends {
		end()
	}
	u.servers(1, 3)
	if code, out, said := u.run(restore); code != exitRefused {
		t.Errorf("exit code %d, %s%s", code, out, said)
	}
	if keys := u.mustRun("kv list --keys"); keys != "a" {
		t.Errorf("the keys are %q", keys)
	}
}

func TestARestoreThatNamesTheServersOfAnotherClusterPutsNothingThere(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 1)
	u.mustRun("context add other " + address(places[0]))
	u.mustRun("cluster bootstrap " + places[0])
	u.mustRun("kv put theirs 1")
	if code, _, said := u.run("cluster restore " + u.backupOf("ours") + " " + places[0]); code != exitRefused || !strings.Contains(said, "nothing of the backup") ||
		!strings.Contains(said, "--context NAME") { // without it, the advice would lead to the current context's cluster
		t.Errorf("exit code %d, %s", code, said)
	}
	if keys := u.mustRun("kv list --keys"); keys != "theirs" {
		t.Errorf("the other cluster has %q", keys)
	}
}

func TestABackupThatCannotBeWrittenExitsWithThree(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put key value")
	missing := filepath.Join(u.home, "backups")
	for _, name := range []string{missing + "/", missing + "/monday.backup"} {
		if code, _, said := u.run("cluster backup " + name); code != exitOutput || !strings.Contains(said, missing+" does not exist: create it") {
			t.Errorf("into %s: exit code %d, %s", name, code, said)
		}
	}
}

func TestABackupInADirectoryIsNamedAfterItsClusterAndRevision(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put key value")
	u.mustRun("kv put key other")
	var done backupResult
	for range 2 {
		if err := json.Unmarshal([]byte(u.mustRun("cluster backup --json "+u.home)), &done); err != nil {
			t.Fatal(err)
		}
	}
	cluster := u.status().Cluster
	if done.Cluster != cluster || done.Revision != 2 || done.File != filepath.Join(u.home, cluster+"-2.backup") {
		t.Errorf("the backup of cluster %s at revision 2 is %+v", cluster, done)
	}
	if put := u.mustRun("cluster restore " + done.File); !strings.Contains(put, "1 other existed already") {
		t.Errorf("it was restored: %s", put)
	}
}

func TestAWatchOfAnotherClusterIsRefused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put key value")
	if code, _, said := u.run("kv watch --after 1 --cluster 7"); code != exitRefused || !strings.Contains(said, "cluster "+u.status().Cluster) {
		t.Errorf("a watch of cluster 7: exit code %d, %s", code, said)
	}
	if code, _, said := u.run("kv watch --after 1 --cluster mine"); code != exitUsage || !strings.Contains(said, "hexadecimal") {
		t.Errorf("a watch of no cluster: exit code %d, %s", code, said)
	}
}

func TestABackupTakesTheNameOfNoOtherOne(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	at := func(name string) string { return filepath.Join(folder, name) }
	for name, content := range map[string]string{"7.backup": "a", "7-2.backup": "b", "equal": "b", "other": "c"} {
		if err := os.WriteFile(at(name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range [][3]string{{"8.backup", "other", "8.backup"}, {"7.backup", "equal", "7-2.backup"}, {"7.backup", "other", "7-3.backup"}} {
		if name := freeBackupName(at(c[0]), at(c[1])); name != at(c[2]) {
			t.Errorf("%s is called %s beside %s, not %s", c[1], name, c[0], c[2])
		}
	}
}

func TestARecoveryRefusesServersThatServeClientsAndARestoreWarns(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 1)
	u.mustRun("context add new " + address(places[0]))
	u.mustRun("cluster bootstrap " + places[0])
	if code, _, said := u.run("cluster recover " + released.Unpack(t, "0.6.0/server1") + " " + places[0]); code != exitRefused || !strings.Contains(said, "do not bootstrap") {
		t.Errorf("recover: exit code %d, %s", code, said)
	}
	if code, _, said := u.run("cluster restore " + u.backupOf("a") + " " + places[0]); code != exitOK || !strings.Contains(said, "keep them away") {
		t.Errorf("restore: exit code %d, %s", code, said)
	}
}

func TestARepeatedRestoreLeavesAKeyThatIsDeletedMeanwhile(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 1)
	u.mustRun("context add new " + address(places[0]))
	file := u.backupOf("a", "b")
	u.mustRun("cluster restore " + file + " " + places[0])
	c, err := client.New(&client.Config{Servers: []string{address(places[0])}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	backup, err := (&restoreCommand{File: file}).read(streams{})
	again := keyRestore{targetCluster: &targetCluster{servers: []serverAddress{{1, address(places[0])}}}}
	if err := cmp.Or(err, again.ensureCluster(t.Context(), c, backup, summaryOf(backup))); err != nil {
		t.Fatal(err)
	}
	u.mustRun("kv del b")
	if err := again.put(t.Context(), c, backup, &restoreResult{}); err != nil {
		t.Fatal(err)
	}
	if keys := u.mustRun("kv list --keys"); keys != "a" {
		t.Errorf("the keys are %q", keys)
	}
}

func TestClientsAreRefusedUntilAnInterruptedRestoreIsContinued(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 1)
	u.mustRun("context add new " + address(places[0]))
	c, err := client.New(&client.Config{Servers: []string{address(places[0])}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	backup, err := (&restoreCommand{File: u.backupOf("a", "counter")}).read(streams{})
	if err != nil {
		t.Fatal(err)
	}
	target := &targetCluster{Context: t.Name(), servers: []serverAddress{{1, address(places[0])}}}
	if _, err := target.createCluster(t.Context(), c, summaryOf(backup)); err != nil { // as far as the command came
		t.Fatal(err)
	}
	u.awaitStatusText("refuses clients until its restore has ended")
	if code, _, said := u.run("cluster restore " + u.backupOf("a", "other") + " " + places[0]); code != exitRefused || !strings.Contains(said, "another backup") {
		t.Errorf("another backup: exit code %d, %s", code, said)
	}
	if code, _, said := u.run("kv put counter 1 --timeout 2s"); code == exitOK {
		t.Errorf("a client has written first: %s", said)
	}
	u.mustRun("cluster restore " + u.backupOf("a", "counter") + " " + places[0])
	if value := u.mustRun("kv get counter"); value != "saved" {
		t.Errorf("the counter is %q", value)
	}
	if now := u.status(); now.Restoring || len(now.Warnings) > 0 {
		t.Errorf("after the restore: %+v", now)
	}
}

func TestABackupFromAServerThatLacksChangesIsPartial(t *testing.T) {
	self := []*api.Member{{Id: 2, Incarnation: 7}}
	for want, source := range map[string]*api.StatusResponse{
		"was removed from its cluster": {Id: 2, Incarnation: 7, Members: self, Removed: true},
		"has not caught up":            {Id: 2, Incarnation: 8, Members: self, Leader: 1},
		"after joining":                {Id: 2, Incarnation: 7},
		"the last 3 entries":           {Id: 2, Incarnation: 7, Members: self, Last: 9, Applied: 6},
	} {
		err := checkBackupSource(source)
		if _, partial := errors.AsType[partialError](err); !partial || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want a partial result that says %q", source, err, want)
		}
	}
	if err := checkBackupSource(&api.StatusResponse{Id: 2, Incarnation: 7, Members: self, Leader: 1, Last: 9, Applied: 6}); err != nil {
		t.Errorf("a follower: %v", err)
	}
}

// A backupServer has a backup of one piece. Afterwards another server answers, as behind a load balancer.
type backupServer struct {
	fixedServer
	disputed bool
}

func (s *backupServer) Backup(_ *api.BackupRequest, to grpc.ServerStreamingServer[api.BackupResponse]) error {
	s.status.Store(&api.StatusResponse{Cluster: 7, Id: 2, Leader: 1, Process: s.status.Load().GetProcess() + 1})
	if s.disputed {
		to.SetTrailer(metadata.Pairs(protocol.DisputedTrailer, "true"))
	}
	return to.Send(&api.BackupResponse{Piece: []byte("piece"), Cluster: 7})
}

func TestABackupIsDisputedOnlyIfTheServerThatHasSentItSaysSo(t *testing.T) {
	t.Parallel()
	for suffix, want := range map[string]int{".backup": exitOK, ".disputed": exitUnknown} {
		u, server, folder := newUser(t), &backupServer{disputed: want != exitOK}, t.TempDir()
		server.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Leader: 1, Process: 1})
		u.mustRun("context add one " + u.serveScripted(server))
		for to, file := range map[string]string{folder: "0000000000000007-0" + suffix, filepath.Join(folder, "named"): "named"} {
			code, _, said := u.run("cluster backup " + to)
			if saved, _ := os.ReadFile(filepath.Join(folder, file)); code != want || string(saved) != "piece" || strings.Contains(said, "may be wrong") != server.disputed {
				t.Errorf("exit code %d, %s holds %q: %s", code, file, saved, said)
			}
		}
	}
}

// An unsyncedFile accepts writes, and can't store them.
type unsyncedFile struct{ *os.File }

func (unsyncedFile) Sync() error { return errors.New("the quota is exceeded") }

func TestABackupToRedirectedOutputFailsUnlessItIsDurable(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	file, err := os.Create(filepath.Join(u.home, "redirected"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	c, err := client.New(&client.Config{Servers: []string{localAddress(u.port + 101)}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b := backupCommand{File: "-", targetCluster: targetCluster{Timeout: time.Minute, timeoutPerStep: true}}
	ctx, end := b.withTimeout(t.Context())
	defer end()
	if _, err := b.save(ctx, c, unsyncedFile{file}, false); err == nil || !strings.Contains(err.Error(), "quota") {
		t.Errorf("the backup has ended with %v", err)
	}
}

func TestABackupFromAServerIsPartialIfItsLeaderHasJustBeenLost(t *testing.T) {
	for _, c := range []struct {
		later *api.StatusResponse
		want  uint64
	}{
		{&api.StatusResponse{Last: 9, Applied: 6}, 3},
		{&api.StatusResponse{Leader: 1, Last: 9, Applied: 6}, 3},
		{&api.StatusResponse{Leader: 1, Last: 20, Applied: 9}, 0},
		{&api.StatusResponse{Leader: 3, Last: 7, Applied: 7}, 0},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			ask := func(context.Context) (*api.StatusResponse, error) { return c.later, nil }
			source := awaitApplied(t.Context(), &api.StatusResponse{Leader: 1, Last: 9, Applied: 6}, ask)
			if left := unapplied([]*api.StatusResponse{source}); left != c.want {
				t.Errorf("after %v, %d entries are reported as missing, not %d", c.later, left, c.want)
			}
		})
	}
}

func TestABackupFromAServerWaitsForAnElectionToEnd(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		elected := &api.StatusResponse{Leader: 3, Last: 10, Applied: 10}
		ask := func(context.Context) (*api.StatusResponse, error) { return elected, nil }
		if source := awaitApplied(t.Context(), &api.StatusResponse{Last: 9, Applied: 6}, ask); source != elected {
			t.Errorf("the backup is judged by %v", source)
		}
	})
}

func TestABackupFailsIfItsNameIsTakenMeanwhile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "monday.backup")
	if err := createFile(name, []byte("older")); err != nil {
		t.Fatal(err)
	}
	_, _, err := new(backupCommand).download(name, nil, &api.BackupResponse{Piece: []byte("newer")}, &slowPieces{})
	if there, _ := os.ReadFile(name); err == nil || string(there) != "older" {
		t.Errorf("the file holds %q: %v", there, err)
	}
}

func TestABackupFromAServerIsPartialIfThatHasLostDataSinceItsStatus(t *testing.T) {
	source := &api.StatusResponse{Cluster: 7, Id: 2, Members: []*api.Member{{Id: 2}}, Revision: 5}
	for done, partial := range map[backupResult]bool{
		{Cluster: clusterName(7), Revision: 4}: true,
		{Cluster: clusterName(8), Revision: 5}: true,
		{Cluster: clusterName(7), Revision: 5}: false,
		{}:                                     false, // 0.6.0 names neither
	} {
		if err := done.check(source); (err != nil) != partial {
			t.Errorf("%+v: %v", done, err)
		}
	}
}
