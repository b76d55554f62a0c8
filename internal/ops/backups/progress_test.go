package backups

import (
	"os"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestAStaleBackupWithTheTimeOfAnIntervalNeitherStandsForItNorCountsAsASuccess(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		store := kv.New(1) // empty, at revision 2
		put, _ := kv.Put("key", nil)
		remove, _ := kv.Delete("key")
		store.Apply(0, put)
		store.Apply(0, remove)
		to, midnight := folderAt(t.TempDir()), time.Now()
		for after, revision := range map[time.Duration]uint64{70 * time.Minute: 1, 130 * time.Minute: 1, 190 * time.Minute: 2} {
			if err := os.WriteFile(to.path(file{testCluster, midnight.Add(after), revision, goodSuffix}.name()), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		config, _ := leaderConfig(t, to, store.View())
		s, _ := start(t, config)
		pass(150 * time.Minute)
		if got := time.Unix(s.lastSuccess.Load(), 0); got.Sub(midnight) != 2*time.Hour {
			t.Errorf("the last success is at %v", got.UTC())
		}
		pass(time.Hour)
		expectTimes(t, to, "00:00", "01:00", "01:10", "02:00", "02:10", "03:10")
	})
}

func TestShortIntervalsGetBackupsAfterTheClockWentBack(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		store := kv.New(1) // empty, at revision 2
		put, _ := kv.Put("key", nil)
		remove, _ := kv.Delete("key")
		store.Apply(0, put)
		store.Apply(0, remove)
		to := folderAt(t.TempDir())
		for ahead := time.Duration(0); ahead < 3*time.Minute; ahead += time.Minute {
			if err := os.WriteFile(to.path(file{testCluster, time.Now().Add(ahead), 1, goodSuffix}.name()), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		config, _ := leaderConfig(t, to, store.View())
		config.Every = time.Minute
		start(t, config)
		pass(150 * time.Second)
		expectTimes(t, to, "00:00", "00:01", "00:01", "00:02", "00:02")
	})
}

func TestTheBackupOfACopyThatIsAheadDoesNotStandForTheClustersOwn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := folderAt(t.TempDir())
		if err := os.WriteFile(to.path(file{testCluster, time.Now(), 9, goodSuffix}.name()), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		pass(time.Minute)
		config, _ := leaderConfig(t, to, storeOf())
		config.Keep = 1
		start(t, config)
		pass(30 * time.Minute)
		expectTimes(t, to, "00:00", "00:01")
	})
}
