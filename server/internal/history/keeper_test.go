package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

const historyOfServer1 = `{"cluster":7,"id":1,"incarnation":1,`

func mustSucceed(t *testing.T, results ...error) {
	t.Helper()
	if err := errors.Join(results...); err != nil {
		t.Fatal(err)
	}
}

// openEmptyDirectory returns an empty directory, and its path.
func openEmptyDirectory(t *testing.T) (*datadir.Directory, string) {
	t.Helper()
	path := t.TempDir()
	directory, err := datadir.Open(environment.Environment{}, path)
	mustSucceed(t, err)
	t.Cleanup(func() { directory.Close() })
	return directory, path
}

func directoryAt(path string) *datadir.Directory { return datadir.At(environment.Environment{}, path) }

// A testKeeper is the keeper of server 1 of three, before its first write.
type testKeeper struct {
	*Keeper
	t      *testing.T
	logged strings.Builder
}

// openKeeper opens a directory whose file has a text, or none.
func openKeeper(t *testing.T, text string) *testKeeper {
	t.Helper()
	directory, _ := openEmptyDirectory(t)
	if text != "" {
		mustSucceed(t, directory.Write(datadir.History, []byte(text)))
	}
	members := raft.Configuration{Voters: 0b111}
	for slot := range 3 {
		members.Members[slot] = raft.Member{ID: raft.ID(slot + 1), Incarnation: 1}
	}
	k := &testKeeper{t: t}
	k.Keeper = NewKeeper(directory, time.Second, problems.New(slog.New(slog.NewTextHandler(&k.logged, nil))))
	k.open(raft.Identity{Cluster: 7, Self: members.Members[0]}, &members, false)
	k.guard.Start(0, 999, oldcopy.Log{}, nil)
	return k
}

func (k *testKeeper) expectStored(want string) {
	k.t.Helper()
	if got, err := (&slotFile{directory: k.directory}).read(); err != nil || string(got) != want {
		k.t.Errorf("stored %s, %v; want %s", got, err, want)
	}
}

func (k *testKeeper) expectLogged(want int, text string) {
	k.t.Helper()
	if got := strings.Count(k.logged.String(), text); got != want {
		k.t.Errorf("%q was logged %d times, want %d", text, got, want)
	}
}

func TestAHistoryKeepsWhatIsIntactAndAboutPresentMembers(t *testing.T) {
	const (
		empty = historyOfServer1 + `"count":0,"runs":null}`
		full  = historyOfServer1 + `"count":9,"runs":[{"number":5,"from":1},` +
			`{"number":6,"from":4,"found":{"term":2,"next":1}}],"committed":8,"disputed":7,"refused":"why",` +
			`"peers":[{"id":2,"incarnation":1,"run":21,"count":22,"term":23,"index":24},{"id":3,"incarnation":1}`
	)
	for name, c := range map[string]struct {
		file, want string
		warnings   int
	}{
		"a former member":  {file: full + `,{"id":4,"incarnation":1}]}`, want: full + "]}"},
		"no file":          {want: empty},
		"another identity": {file: `{"cluster":7,"id":1,"incarnation":2,"count":9,"refused":"why"}`, want: empty},
		"damage":           {file: historyOfServer1 + `"count":9,"refused":1}`, want: empty, warnings: 1},
	} {
		t.Run(name, func(t *testing.T) {
			k := openKeeper(t, c.file)
			k.Save()
			k.expectStored(c.want)
			k.expectLogged(c.warnings, "the file that detects disk rollback can't be read")
		})
	}
}

func TestAReleasedHistoryIsReadWhole(t *testing.T) {
	directory := directoryAt(released.Unpack(t, "0.7.0/server1"))
	contents := Read(directory)
	guard := oldcopy.NewGuard(oldcopy.Settings{MaxBoots: maxBoots}, &contents.State)
	contents.State = guard.State()
	got, err := json.Marshal(contents.stored())
	mustSucceed(t, err)
	want, err := (&slotFile{directory: directory}).read()
	if err != nil || len(contents.Peers) == 0 || !bytes.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s (%v)", got, want, err)
	}
}

func TestAReleasedHistoryKeepsTheTimeoutOfItsLeases(t *testing.T) {
	const want = 700 * time.Millisecond
	if got := Read(directoryAt(released.Unpack(t, "0.10.0/problems"))).LeaseTimeout; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAReleasedHistoryKeepsTheLimitsOfItsLog(t *testing.T) {
	want := LogSize{Entries: 1 << 20, Bytes: 1 << 30}
	if got := Read(directoryAt(released.Unpack(t, "0.14.0/problems"))).LogLimit; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestARefusalIsStoredAtOnce(t *testing.T) {
	k := openKeeper(t, "")
	answer := oldcopy.Answer{From: 2, Remembered: oldcopy.PeerRecord{Generation: oldcopy.Generation{BootID: 1, Count: 1}}}
	if err := k.Answered(answer, new(raft.Node)); !errors.Is(err, ErrOldCopy) {
		t.Errorf("got %v, want %v", err, ErrOldCopy)
	}
	k.expectStored(historyOfServer1 + `"count":0,"runs":null,"refused":"server 2 remembers a later state of it"}`)
}

func TestEachStartAddsOneBootAndTheOldestAreForgotten(t *testing.T) {
	var boots []string
	for number := 1; number <= maxBoots+1; number++ {
		boots = append(boots, fmt.Sprintf(`{"number":%d,"from":%[1]d}`, number))
	}
	k := openKeeper(t, historyOfServer1+`"count":300,"runs":[`+strings.Join(boots, ",")+"]}")
	mustSucceed(t, k.advance(), k.advance())
	k.expectStored(historyOfServer1 + `"count":302,"runs":[` + strings.Join(boots[2:], ",") +
		`,{"number":999,"from":301,"found":{"term":0,"next":1}}]}`)
}

func TestAHistoryThatCanNotBeWrittenKeepsItsGenerationAndIsLoggedOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		k, node := openKeeper(t, ""), new(raft.Node)
		for outages := range 2 {
			mustSucceed(t, k.advance(), os.Remove(k.directory.Path(datadir.History)))
			before, allow := k.Report(node), refuseNewHistoryFile(t, k.directory.String())
			k.Save() // nothing has changed, so nothing is written
			k.expectLogged(outages, "the file that detects disk rollback can't be written")
			for range 2 {
				if err := k.advance(); err == nil || k.Report(node) != before {
					t.Errorf("got %+v and %v, want %+v and an error", k.Report(node), err, before)
				}
			}
			k.expectLogged(outages+1, "the file that detects disk rollback can't be written")
			allow()
		}
	})
}

func TestConcurrentWritesLoseNothing(t *testing.T) {
	const writers = 8
	k := openKeeper(t, "")
	var all sync.WaitGroup
	for id := range raft.ID(writers) {
		all.Go(func() { k.advance() })
		all.Go(func() {
			k.PeerReported(raft.Member{ID: id + 2}, oldcopy.Report{Index: 1})
			k.Save()
		})
	}
	all.Wait()
	if got := Read(k.directory); got.History.Count != writers || len(got.Peers) != writers {
		t.Errorf("got %+v, want %d generations and peers", got, writers)
	}
}

func TestAPathThatCanNotBeFollowedIsNotAnEmptiedDirectory(t *testing.T) {
	directory := t.TempDir()
	if err := checkNotEmptied(directoryAt(filepath.Join(directory, "renamed"))); err != nil {
		t.Errorf("without the directory: %v", err)
	}
	if err := os.Symlink("identity", filepath.Join(directory, "identity")); err != nil {
		t.Skipf("it takes a symbolic link: %v", err)
	}
	if err := checkNotEmptied(directoryAt(directory)); err != nil {
		t.Errorf("with a file that can't be examined: %v", err)
	}
}
