package backups

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

const testCluster = 7

// A source is a server with a fixed store.
type source struct {
	api.UnimplementedClusterServer
	view             kv.View
	leads, restoring atomic.Bool
	members          []*api.Member
}

func (s *source) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	role := "follower"
	if s.leads.Load() {
		role = "leader"
	}
	return &api.StatusResponse{Cluster: testCluster, Id: 1, Role: role, Revision: s.view.Revision(), Restoring: s.restoring.Load(), Members: s.members}, nil
}

func (s *source) Backup(r *api.BackupRequest, to grpc.ServerStreamingServer[api.BackupResponse]) error {
	if r.GetStale() {
		return errors.New("a stale backup may lack acknowledged changes")
	}
	for piece := range slices.Chunk(bytesOf(s.view), 64<<10) {
		if err := to.Send(&api.BackupResponse{Piece: piece, Cluster: testCluster, Revision: s.view.Revision()}); err != nil {
			return err
		}
	}
	return nil
}

func bytesOf(view kv.View) []byte {
	var saved bytes.Buffer
	view.WriteTo(&saved)
	return saved.Bytes()
}

// storeOf returns a store of keys and values, given in turn.
func storeOf(pairs ...string) kv.View {
	store := kv.New(1)
	for pair := range slices.Chunk(pairs, 2) {
		command, _ := kv.Put(pair[0], []byte(pair[1]))
		store.Apply(0, command)
	}
	return store.View()
}

// leaderConfig returns the settings of a leader.
func leaderConfig(t *testing.T, to Destination, view kv.View) (*Config, *source) {
	from := &source{view: view}
	from.leads.Store(true)
	return &Config{
		Source: from, To: to, Every: time.Hour, Keep: 100,
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}, from
}

// start runs a schedule until the test ends or stop is called.
func start(t *testing.T, config *Config) (s *Schedule, stop func()) {
	s = New(config)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.Run(ctx)
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	synctest.Wait()
	return s, stop
}

// pass lets virtual time pass, which begins at midnight.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func namesAt(t *testing.T, to Destination) []string {
	t.Helper()
	names, err := to.list(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// expectTimes checks that a destination holds only verified backups, of these times of day. Disputed ones have their suffix.
func expectTimes(t *testing.T, to Destination, want ...string) {
	t.Helper()
	got := namesAt(t, to)
	for i, name := range got {
		if f, is := parseName(name); is && f.verified() {
			got[i] = f.taken.Format("15:04") + strings.TrimSuffix(f.suffix, goodSuffix)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("there are %q, want %q", got, want)
	}
}

func TestAClusterGetsOneBackupPerIntervalThroughElectionsAndRestarts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := folderAt(t.TempDir())
		firstConfig, first := leaderConfig(t, to, storeOf())
		secondConfig, second := leaderConfig(t, to, storeOf())
		second.leads.Store(false)
		start(t, firstConfig)
		follower, stop := start(t, secondConfig)
		pass(80 * time.Minute)
		if got := time.Unix(follower.lastSuccess.Load(), 0); time.Since(got) != 20*time.Minute {
			t.Errorf("a follower reports %v", got)
		}
		first.leads.Store(false)
		second.leads.Store(true)
		pass(10 * time.Minute)
		stop()
		restarted, stop := start(t, secondConfig)
		if got := time.Unix(restarted.lastSuccess.Load(), 0); time.Since(got) != 30*time.Minute {
			t.Errorf("right after a restart, a server reports %v", got)
		}
		pass(time.Hour)
		stop()
		pass(2*time.Hour + 15*time.Minute)
		start(t, secondConfig)
		pass(20 * time.Minute)
		expectTimes(t, to, "00:00", "01:00", "02:00", "04:45", "05:00")
	})
}

func TestNoBackupIsTakenDuringARestore(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		config, from := leaderConfig(t, folderAt(t.TempDir()), storeOf())
		from.restoring.Store(true)
		s, _ := start(t, config)
		pass(10 * time.Minute)
		if expectTimes(t, config.To); s.lastSuccess.Load() != 0 || s.failures.Load() != 0 {
			t.Errorf("last success %d, %d failures", s.lastSuccess.Load(), s.failures.Load())
		}
		from.restoring.Store(false)
		pass(time.Second)
		expectTimes(t, config.To, "00:10")
	})
}

func TestALeaderWhoseDataMayBeWrongDeletesNoBackups(t *testing.T) {
	agrees, silent := &api.Member{Part: api.Member_VOTER, Heard: new(true)}, &api.Member{Part: api.Member_VOTER}
	differs := &api.Member{Part: api.Member_VOTER, Heard: new(true), Differs: 9}
	for _, c := range []struct {
		members  []*api.Member
		want     []string
		failures uint64
	}{
		{[]*api.Member{agrees, differs}, []string{"00:00.disputed", "01:00.disputed"}, 2},
		{[]*api.Member{agrees, differs, silent}, []string{"00:00.disputed", "01:00.disputed"}, 2},
		{[]*api.Member{agrees, {Part: api.Member_LEARNER, Differs: 9}}, []string{"00:00.disputed", "01:00.disputed"}, 2},
		{[]*api.Member{agrees, differs, agrees}, []string{"01:00"}, 0},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			config, from := leaderConfig(t, folderAt(t.TempDir()), storeOf())
			config.Keep, from.members = 1, c.members
			s, _ := start(t, config)
			pass(time.Hour + time.Minute)
			if expectTimes(t, config.To, c.want...); s.failures.Load() != c.failures {
				t.Errorf("%v: %d failures", c.members, s.failures.Load())
			}
		})
	}
}

func TestABackupThatMayBeWrongIsNoSuccessAndDisplacesNoGoodOne(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		config, from := leaderConfig(t, folderAt(t.TempDir()), storeOf())
		config.Keep = 2
		first := time.Now().Unix()
		_, stop := start(t, config)
		stop()
		from.members = []*api.Member{{Part: api.Member_VOTER, Heard: new(true)}, {Part: api.Member_VOTER, Heard: new(true), Differs: 9}}
		s, stop := start(t, config)
		pass(150 * time.Minute)
		if stop(); s.lastSuccess.Load() != first {
			t.Errorf("the last success is at %d, want %d", s.lastSuccess.Load(), first)
		}
		from.members = nil
		start(t, config)
		pass(time.Hour)
		expectTimes(t, config.To, "00:00", "01:00.disputed", "02:00.disputed", "03:00")
	})
}

// A stoppingSource does not report its status while a destination has two files.
type stoppingSource struct {
	*source
	to folder
}

func (s stoppingSource) Status(ctx context.Context, r *api.StatusRequest) (*api.StatusResponse, error) {
	if names, _ := filepath.Glob(s.to.path("*")); len(names) > 1 {
		return nil, errors.New("its data differs from that of a majority")
	}
	return s.source.Status(ctx, r)
}

func TestALeaderThatHasStoppedDuringItsBackupKeepsOnlyTheOthers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := folderAt(t.TempDir())
		config, from := leaderConfig(t, to, storeOf())
		config.Keep, config.Source = 1, stoppingSource{from, to}
		start(t, config)
		pass(time.Hour + time.Minute)
		expectTimes(t, to, "00:00")
	})
}

func TestBackupsAreKeptByCountOrAge(t *testing.T) {
	for _, c := range []struct {
		keep    int
		keepFor time.Duration
		want    []string
	}{
		{1, 0, []string{"04:00"}},
		{2, time.Second, []string{"03:00", "04:00"}},
		{1, 150 * time.Minute, []string{"02:00", "03:00", "04:00"}},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			config, _ := leaderConfig(t, folderAt(t.TempDir()), storeOf())
			config.Keep, config.KeepFor = c.keep, c.keepFor
			start(t, config)
			pass(4*time.Hour + time.Minute)
			expectTimes(t, config.To, c.want...)
		})
	}
}

func TestAClockThatJumpsAheadDoesNotExpireTheBackupsOfKeepFor(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		config, _ := leaderConfig(t, folderAt(t.TempDir()), storeOf())
		config.Keep, config.KeepFor = 1, 3*time.Hour
		_, stop := start(t, config)
		pass(2*time.Hour + time.Minute)
		stop()
		pass(365*24*time.Hour + time.Hour)
		start(t, config)
		expectTimes(t, config.To, "01:00", "02:00", "03:01")
	})
}

func TestABackupByAClockThatWasBehindStaysWhileItIsAmongTheNewest(t *testing.T) {
	at := func(hour int64, revision uint64) file {
		return file{testCluster, time.Unix(hour*3600, 0), revision, goodSuffix}
	}
	earlier := []file{at(100, 1), at(101, 2), at(1, 3)}
	if got := expired(earlier, at(103, 4), 2, 0); !slices.Equal(got, earlier[:1]) {
		t.Errorf("these expire: %v", got)
	}
}

func TestOnlyWhatANewBackupReplacesIsDeleted(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to, old := folderAt(t.TempDir()), time.Now().Add(-48*time.Hour)
		replaced := file{testCluster, old, 0, goodSuffix}.name()
		kept := []string{
			"notes.txt", "0000000000000007-12.backup", "0000000000000007-12-2.backup", replaced + ".gz",
			file{8, old, 0, goodSuffix}.name(), file{8, old, 0, unverifiedSuffix}.name(),
			file{testCluster, old.Add(time.Hour), 0, goodSuffix}.name(),          // the second newest
			file{testCluster, old, 1, goodSuffix}.name(),                         // from before a rollback of all disks
			file{testCluster, time.Now().AddDate(1, 0, 0), 0, goodSuffix}.name(), // from a wrong clock
		}
		for _, name := range append([]string{replaced, file{testCluster, old, 0, unverifiedSuffix}.name()}, kept...) {
			if err := os.WriteFile(to.path(name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		config, _ := leaderConfig(t, to, storeOf())
		config.Keep = 2
		s, _ := start(t, config)
		want := slices.Sorted(slices.Values(append(kept, file{testCluster, time.Now(), 0, goodSuffix}.name())))
		if got := namesAt(t, to); !slices.Equal(got, want) || s.lastSuccess.Load() != time.Now().Unix() {
			t.Errorf("there are %q, want %q; last success %d", got, want, s.lastSuccess.Load())
		}
	})
}

// A faulty destination calls functions that may change or fail what is written and removed.
type faulty struct {
	Destination
	writing  func([]byte) ([]byte, error)
	removing func() error
}

func (f faulty) write(ctx context.Context, name string, from io.Reader) error {
	all, err := io.ReadAll(from)
	if err == nil && f.writing != nil {
		all, err = f.writing(all)
	}
	return errors.Join(err, f.Destination.write(ctx, name, bytes.NewReader(all)))
}

func (f faulty) remove(ctx context.Context, name string) error {
	if f.removing != nil {
		return f.removing()
	}
	return f.Destination.remove(ctx, name)
}

func TestWhileTheDiskIsFullTheLastBackupStaysAndFailuresAreCounted(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var full atomic.Bool
		config, _ := leaderConfig(t, faulty{Destination: folderAt(t.TempDir()), writing: func(all []byte) ([]byte, error) {
			if full.Load() {
				return all[:10], syscall.ENOSPC
			}
			return all, nil
		}}, storeOf())
		config.Keep, config.KeepFor = 1, time.Minute
		s, _ := start(t, config)
		first := time.Now().Unix()
		full.Store(true)
		pass(2*time.Hour + 30*time.Minute)
		if expectTimes(t, config.To, "00:00"); s.lastSuccess.Load() != first || s.failures.Load() < 10 || s.failures.Load() > 20 {
			t.Errorf("last success %d, %d failures", s.lastSuccess.Load(), s.failures.Load())
		}
		full.Store(false)
		pass(maxRetryDelay)
		expectTimes(t, config.To, "02:37")
	})
}

func TestAMissingFolderIsNeverCreatedAndGetsABackupOnceItExists(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		path := t.TempDir() + "/share"
		config, _ := leaderConfig(t, folderAt(path), storeOf())
		s, _ := start(t, config)
		pass(time.Hour)
		if got := s.failures.Load(); got < 2 || got > 20 {
			t.Errorf("got %d failures in an hour, want 2 to 20", got)
		}
		if err := os.Mkdir(path, 0o700); err != nil {
			t.Fatal(err)
		}
		pass(maxRetryDelay)
		if got := namesAt(t, config.To); len(got) != 1 {
			t.Errorf("got %q, want one backup", got)
		}
	})
}

func TestBackupsContinueIfOldOnesCannotBeDeleted(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		config, _ := leaderConfig(t, faulty{Destination: folderAt(t.TempDir()), removing: func() error { return os.ErrPermission }}, storeOf())
		config.Keep = 1
		s, _ := start(t, config)
		pass(2 * time.Hour)
		if expectTimes(t, config.To, "00:00", "01:00", "02:00"); s.failures.Load() != 2 {
			t.Errorf("%d failures", s.failures.Load())
		}
	})
}

func TestASlowLeaderThatWasReplacedAddsNoSecondBackup(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := folderAt(t.TempDir())
		slow, first := leaderConfig(t, faulty{Destination: to, writing: func(all []byte) ([]byte, error) {
			time.Sleep(10 * time.Minute)
			return all, nil
		}}, storeOf())
		replaced, _ := start(t, slow)
		pass(time.Minute)
		first.leads.Store(false)
		next, _ := leaderConfig(t, to, storeOf())
		start(t, next)
		pass(20 * time.Minute)
		if expectTimes(t, to, "00:01"); replaced.failures.Load() != 0 {
			t.Errorf("%d failures", replaced.failures.Load())
		}
	})
}

func TestAShareThatIsNoLongerMountedIsAProblemUntilItIsBack(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		path := t.TempDir()
		config, _ := leaderConfig(t, folderAt(path), storeOf())
		s, _ := start(t, config)
		expect := func(when string, want bool) {
			pass(2 * time.Hour)
			isVanished := func(p problems.Problem) bool { return p.Kind == problems.VanishedBackups }
			if got := slices.ContainsFunc(s.problems.Present(), isVanished); got != want {
				t.Errorf("%s: got the problem %t, want %t", when, got, want)
			}
		}
		expect("at first", false)
		unmounted := errors.Join(os.Rename(path, path+".away"), os.Mkdir(path, 0o700)) // The mount point remains.
		expect("without the share", true)
		if err := errors.Join(unmounted, os.RemoveAll(path), os.Rename(path+".away", path)); err != nil {
			t.Fatal(err)
		}
		expect("with it", false)
	})
}

func TestBackupsThatNoLongerCountHaveNotVanished(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := folderAt(t.TempDir())
		ofACopy := file{testCluster, time.Now(), 9, goodSuffix}
		if err := os.WriteFile(to.path(ofACopy.name()), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		config, server := leaderConfig(t, to, storeOf())
		server.leads.Store(false) // Only a leader leaves out the backups that are ahead.
		s, _ := start(t, config)
		server.leads.Store(true)
		pass(5 * time.Minute)
		if got := s.problems.Present(); len(got) != 0 {
			t.Errorf("got the problems %v, want none", got)
		}
	})
}

// A listCounter is a destination that counts its listings, for each of which an object store charges.
type listCounter struct {
	Destination

	listings atomic.Int64
}

func (l *listCounter) list(ctx context.Context, prefix string) ([]string, error) {
	l.listings.Add(1)
	return l.Destination.list(ctx, prefix)
}

func TestAFollowerListsTheDestinationOnceAMinuteWhileABackupIsDue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := &listCounter{Destination: folderAt(t.TempDir())}
		config, from := leaderConfig(t, to, storeOf())
		from.leads.Store(false)
		start(t, config)
		first := to.listings.Load()
		pass(10 * listInterval)
		if got, want := to.listings.Load()-first, 10*first; got != want {
			t.Errorf("got %d listings in ten minutes, want %d", got, want)
		}
	})
}
