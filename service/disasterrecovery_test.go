package service_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// digests are those of all files in a directory.
func digests(t *testing.T, directory string) map[string][32]byte {
	t.Helper()
	found := map[string][32]byte{}
	err := fs.WalkDir(os.DirFS(directory), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(directory, name))
		found[name] = sha256.Sum256(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestRecoveryReadsAllDataAndChangesNothing(t *testing.T) {
	t.Parallel()
	var cluster released.Cluster
	released.Expect(t, "0.6.0/cluster", &cluster)
	status := parsed(t, cluster.Status, &api.StatusResponse{})
	directory := released.Unpack(t, "0.6.0/server1")
	before := digests(t, directory)
	left, err := service.ReadForRecovery(directory)
	if err != nil {
		t.Fatal(err)
	}
	if left.Identity.Cluster != status.GetCluster() || left.Damage != nil || left.Applied != left.Last || left.Committed > left.Last ||
		uint64(left.LatestView.Items()) != status.GetItems() || left.LatestView.Revision() != status.GetRevision() || left.CommittedView.Revision() > left.LatestView.Revision() {
		t.Errorf("read %+v, and the cluster had %v", left.RecoveredData, status)
	}
	if !maps.Equal(before, digests(t, directory)) {
		t.Error("the directory was changed")
	}
}

func TestRecoveryWarnsOfADirectoryThatWasRefusedAsOld(t *testing.T) {
	t.Parallel()
	directory := released.Unpack(t, "0.6.0/server1")
	for _, refused := range []string{"", "server 2 remembers a later mark"} {
		if err := os.WriteFile(filepath.Join(directory, "history.json"), []byte(`{"refused":"`+refused+`"}`), 0o600); err != nil {
			t.Fatal(err)
		}
		if left, err := service.ReadForRecovery(directory); err != nil || (left.Warning != nil) != (refused != "") {
			t.Errorf("refused %q: %+v, %v", refused, left, err)
		}
	}
}

func TestRecoveryWarnsOfADirectoryWhosePeersHadCommittedMore(t *testing.T) {
	t.Parallel()
	directory, whole, _, _ := releasedLog(t)
	for _, index := range []raft.Index{whole.Last, whole.Last + 1} {
		history := fmt.Sprintf(`{"cluster":%d,"peers":[{"id":2,"index":%d},{"id":3,"index":1}]}`, whole.Identity.Cluster, index)
		if err := os.WriteFile(filepath.Join(directory, "history.json"), []byte(history), 0o600); err != nil {
			t.Fatal(err)
		}
		if left, err := service.ReadForRecovery(directory); err != nil || (left.Warning != nil) != (index > whole.Last) {
			t.Errorf("a peer at %d: %+v, %v", index, left, err)
		}
	}
}

// releasedLog unpacks a server of 0.6.0. It returns what is recovered from it, and the path and content of its first segment.
func releasedLog(t *testing.T) (directory string, whole *service.RecoveredData, segment string, log []byte) {
	t.Helper()
	directory = released.Unpack(t, "0.6.0/server1")
	whole, err := service.ReadForRecovery(directory)
	if err != nil {
		t.Fatal(err)
	}
	segments, err := filepath.Glob(filepath.Join(directory, "log-*"))
	if err != nil || len(segments) == 0 {
		t.Fatal("there is no log", err)
	}
	log, err = os.ReadFile(segments[0])
	if err != nil {
		t.Fatal(err)
	}
	return directory, whole, segments[0], log
}

func TestRecoveryReadsTheLogUpToTheDamage(t *testing.T) {
	t.Parallel()
	directory, whole, segment, log := releasedLog(t)
	half := len(strings.TrimRight(string(log), "\x00")) / 2 / 4096 * 4096
	clear(log[half : half+8*4096])
	if err := os.WriteFile(segment, log, 0o600); err != nil {
		t.Fatal(err)
	}
	left, err := service.ReadForRecovery(directory)
	if err != nil {
		t.Fatal(err)
	}
	if left.Damage == nil || left.LatestView.Items() == 0 || left.Last >= whole.Last {
		t.Errorf("of %+v with %d keys %+v was read, with %d", whole.RecoveredData, whole.LatestView.Items(), left.RecoveredData, left.LatestView.Items())
	}
}

func TestRecoveryReadsALogWhoseCopyHasBrokenOff(t *testing.T) {
	t.Parallel()
	directory, whole, segment, log := releasedLog(t)
	if err := os.Truncate(segment, int64(len(log)-100)); err != nil { // only zeros are lost
		t.Fatal(err)
	}
	left, err := service.ReadForRecovery(directory)
	if err != nil {
		t.Fatal(err)
	}
	if left.Damage == nil || left.Last != whole.Last || left.LatestView.Items() != whole.LatestView.Items() {
		t.Errorf("of %+v with %d keys %+v was read, with %d", whole.RecoveredData, whole.LatestView.Items(), left.RecoveredData, left.LatestView.Items())
	}
}

func TestRecoveryReportsAnOverwrittenEndOfTheLog(t *testing.T) {
	t.Parallel()
	directory, whole, segment, log := releasedLog(t)
	end := len(strings.TrimRight(string(log), "\x00"))
	start := (end/4096 - 4) * 4096
	copy(log[start:end], strings.Repeat("garbage", end))
	if err := os.WriteFile(segment, log, 0o600); err != nil {
		t.Fatal(err)
	}
	left, err := service.ReadForRecovery(directory)
	if err != nil {
		t.Fatal(err)
	}
	if whole.TornBytes != 0 || left.Last >= whole.Last || left.TornBytes < uint64(end-start) {
		t.Errorf("of %+v, with %d bytes overwritten, %+v was read", whole.RecoveredData, end-start, left.RecoveredData)
	}
}

func TestRecoverySurvivesTheLossOfEachFile(t *testing.T) {
	t.Parallel()
	directory, whole, _, _ := releasedLog(t)
	aside := filepath.Join(t.TempDir(), "aside")
	for name := range digests(t, directory) {
		if err := os.Rename(filepath.Join(directory, name), aside); err != nil {
			t.Fatal(err)
		}
		left, err := service.ReadForRecovery(directory)
		if err == nil && left.Damage == nil && left.LatestView.Revision() != whole.LatestView.Revision() {
			t.Errorf("without %s, revision %d of %d is read, and no damage", name, left.LatestView.Revision(), whole.LatestView.Revision())
		}
		if err := os.Rename(aside, filepath.Join(directory, name)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRecoveryFailsInADirectoryWithoutAStore(t *testing.T) {
	t.Parallel()
	if _, err := service.ReadForRecovery(t.TempDir()); !errors.Is(err, server.ErrNoLog) {
		t.Errorf("of an empty directory: %v", err)
	}
	missing := filepath.Join(t.TempDir(), "missing")
	if _, err := service.ReadForRecovery(missing); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("of none: %v", err)
	}
	if _, err := os.Stat(missing); err == nil {
		t.Error("the directory was made")
	}
}

// stopWithSnapshot stops a server with one key in a snapshot.
func stopWithSnapshot(c *fixtures.Cluster) {
	c.Helper()
	_, err := api.NewKeyValueClient(c.Dial(1)).Put(c.Ctx, &api.PutRequest{Key: "key"})
	if err == nil {
		_, err = c.Services[1].Cluster().Snapshot(c.Ctx, &api.SnapshotRequest{})
	}
	if err != nil {
		c.Fatal(err)
	}
	c.Kill(1)
}

func TestRecoveryWarnsOfAStoreWhoseRestoreHasNotEnded(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		stopWithSnapshot(c)
		const incomplete = "it has only 1 of the 2 keys of the backup that its cluster was created for"
		expect := func(record, doubt string) {
			c.Helper()
			if record != "" {
				c.WriteFile(1, memcluster.Path("restore.json"), []byte(record))
			}
			left, err := fixtures.ReadDiskForRecovery(c, 1)
			if err != nil || fmt.Sprint(left.Warning) != doubt || left.CommittedView.Items() != 1 || left.LatestView.Items() != 1 {
				c.Errorf("with the record %q: %+v, %v", record, left, err)
			}
		}
		expect("", "<nil>")
		expect(`{"cluster": 7, "items": 1}`, "<nil>")
		expect(`{"cluster": 7, "items": 2}`, incomplete)
		expect(`{"cluster": 8, "items": 2}`, "<nil>")
		files, _ := c.Files(1).ReadDir(memcluster.Directory)
		for _, file := range files {
			if strings.HasPrefix(file.Name(), "log-") {
				c.WriteFile(1, memcluster.Path(file.Name()), bytes.Repeat([]byte("garbage!"), 2048))
			}
		}
		expect(`{"cluster": 8, "items": 2}`, incomplete) // only the log names the cluster

		c.WriteFile(1, memcluster.Path("restore.json"), nil)
		if _, err := fixtures.ReadDiskForRecovery(c, 1); err == nil || !strings.Contains(err.Error(), "restore.json") {
			c.Errorf("with an empty restore.json: %v", err)
		}
	})
}

func TestRecoveryDoesNotCountAnEntryThatIsLeftOutAsApplied(t *testing.T) {
	t.Parallel()
	directory, whole, _, _ := releasedLog(t)
	left, err := service.ReadForRecoveryBefore(directory, whole.Last)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := left.Applied, whole.Last-1; got != want {
		t.Errorf("got %d as the last applied entry, want %d", got, want)
	}
}

func TestRecoveryReportsTheTermOfTheLastEntryThatIsNotLeftOut(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		fixtures.PutKeys(c.T, c.Services[1], "a")
		want := c.Status(1)
		c.Kill(1)
		c.Start(1)
		c.Leader()
		fixtures.PutKeys(c.T, c.Services[1], "b")
		c.Kill(1)
		got, err := (&service.Config{Server: *c.ServerConfig(1)}).ReadForRecovery(want.Last + 1)
		expect.Success(c, err)
		if got.AppliedTerm != want.Term {
			c.Errorf("got term %d, want %d", got.AppliedTerm, want.Term)
		}
	})
}
