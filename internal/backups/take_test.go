package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// largeStore needs several scratch servers, and two parts of an upload.
func largeStore() kv.View {
	pairs := []string{"empty", "", "binary", "\xff\x00"}
	for i := range uploadPartBytes/kv.ValueBytesMax + 1 {
		pairs = append(pairs, fmt.Sprint("large", i), strings.Repeat(string(rune('a'+i)), kv.ValueBytesMax))
	}
	return storeOf(pairs...)
}

// expectBackup takes a backup, and checks that the destination then holds only that.
func expectBackup(t *testing.T, to Destination, view kv.View) {
	t.Helper()
	config, _ := leaderConfig(t, to, view)
	if err := New(config).step(t.Context()); err != nil {
		t.Fatal(err)
	}
	names := namesAt(t, to)
	if len(names) != 1 || !strings.HasSuffix(names[0], fmt.Sprintf("Z-%d.backup", view.Revision())) {
		t.Fatalf("there are %q", names)
	}
	stored, err := to.read(t.Context(), names[0])
	if err != nil {
		t.Fatal(err)
	}
	defer stored.Close()
	if all, err := io.ReadAll(stored); err != nil || !bytes.Equal(all, bytesOf(view)) {
		t.Errorf("the backup has other bytes than the store: %v", err)
	}
	if _, err := os.Stat(config.Scratch); err == nil {
		t.Error("the scratch directory is left")
	}
}

// expectFailure checks that a backup fails for a reason.
func expectFailure(t *testing.T, config *Config, reason string) {
	t.Helper()
	if err := New(config).step(t.Context()); err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("got %v, want %q", err, reason)
	}
}

func TestABackupInAFolderHoldsTheStore(t *testing.T) {
	t.Parallel()
	expectBackup(t, folderAt(t.TempDir()+"/new"), storeOf("a", "1", "b", ""))
}

func TestABackupThatIsStoredWronglyDoesNotCount(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string]func([]byte) []byte{
		statemachine.Truncated.String():     func(all []byte) []byte { return all[:len(all)-6] },
		statemachine.WrongChecksum.String(): func(all []byte) []byte { return bytes.Replace(all, []byte("value"), []byte("valve"), 1) },
		"differs from what was stored":      func([]byte) []byte { return bytesOf(storeOf()) },
	} {
		config, _ := leaderConfig(t, faulty{Destination: folderAt(t.TempDir()), writing: func(all []byte) ([]byte, error) { return change(all), nil }}, storeOf("key", "value"))
		expectFailure(t, config, reason)
		expectTimes(t, config.To)
	}
}

// A miscopying destination loses the contents in a rename.
type miscopying struct{ folder }

func (m miscopying) rename(ctx context.Context, from, to string) error {
	os.Truncate(m.path(from), 1)
	return m.folder.rename(ctx, from, to)
}

func TestABackupThatIsCopiedWronglyDoesNotCount(t *testing.T) {
	config, _ := leaderConfig(t, miscopying{folderAt(t.TempDir())}, storeOf())
	expectFailure(t, config, "differs from what was stored")
	expectTimes(t, config.To)
}

// An unreadable destination delivers no file that has its final name.
type unreadable struct{ folder }

func (u unreadable) read(ctx context.Context, name string) (io.ReadCloser, error) {
	if strings.HasSuffix(name, goodSuffix) {
		return nil, io.ErrUnexpectedEOF
	}
	return u.folder.read(ctx, name)
}

func TestABackupInAFolderThatCannotBeReadDoesNotCount(t *testing.T) {
	config, _ := leaderConfig(t, unreadable{folderAt(t.TempDir())}, storeOf())
	expectFailure(t, config, "can't be read back")
	expectTimes(t, config.To)
}

// A racing destination lets another leader take its backup during a rename, which copies.
type racing struct {
	unreadable
	other func()
}

func (racing) renamesByCopy() bool { return true }

func (r racing) rename(_ context.Context, from, to string) error {
	all, err := os.ReadFile(r.path(from))
	r.other()
	return errors.Join(err, os.WriteFile(r.path(to), all, 0o600))
}

func TestALeaderThatCannotReadItsCopyLeavesAnotherLeadersBackupOfThatName(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := folderAt(t.TempDir())
		next, _ := leaderConfig(t, to, storeOf())
		config, _ := leaderConfig(t, racing{unreadable{to}, func() { start(t, next) }}, storeOf())
		expectFailure(t, config, "can't be read back")
		expectTimes(t, to, "00:00")
	})
}

func TestABackupDoesNotCountWithoutAScratchServer(t *testing.T) {
	config, _ := leaderConfig(t, folderAt(t.TempDir()), storeOf("key", "value"))
	if err := os.WriteFile(config.Scratch, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	expectFailure(t, config, "the scratch server")
	expectTimes(t, config.To)
}

func TestEveryDifferenceOfKeysAndValuesIsFound(t *testing.T) {
	source := storeOf("a", "1", "b", "")
	if err := compare(source, storeOf("b", "", "a", "1")); err != nil {
		t.Errorf("other revisions: %v", err)
	}
	for _, other := range [][]string{{"a", "1"}, {"a", "2", "b", ""}, {"a", "1", "c", ""}, {"a", "1", "b", "", "c", ""}} {
		if compare(source, storeOf(other...)) == nil {
			t.Errorf("%q is taken for the source", other)
		}
	}
}

func FuzzSplitBackupReadsWhatTheStoreLoads(f *testing.F) {
	for _, view := range []kv.View{storeOf(), storeOf("a", "1", "b", "", "c", strings.Repeat("x", 200))} {
		all := bytesOf(view)
		f.Add(all[statemachine.FrameBytes-4 : len(all)-4])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var backup bytes.Buffer // with a right checksum
		format.Write(&backup, uint64(len(body)), func(to io.Writer) error { _, err := to.Write(body); return err })
		whole := kv.New(1)
		damage := whole.Load(backup.Bytes())
		var items []kv.Item
		err := splitBackup(&backup, 100, func(part kv.View) error {
			if part.Items() > 2 {
				t.Errorf("a part has %d items", part.Items())
			}
			items = slices.AppendSeq(items, part.Range("", ""))
			return nil
		})
		same := func(one, other kv.Item) bool { return one.Key == other.Key && bytes.Equal(one.Value, other.Value) }
		if (err == nil) != (damage == statemachine.Intact) || err == nil && !slices.EqualFunc(items, slices.Collect(whole.View().Range("", "")), same) {
			t.Errorf("the store says %v, and the parts hold %v: %v", damage, items, err)
		}
	})
}

func FuzzOnlyOurOwnNamesAreParsed(f *testing.F) {
	f.Add("0000000000000007-20261225T214125Z-1.backup")
	f.Add("0000000000000007-20261225T214125Z-01.unverified")
	f.Add("0000000000000007-12-2.backup")
	f.Fuzz(func(t *testing.T, name string) {
		if _, is := parseName(name); is && !ownName.MatchString(name) {
			t.Errorf("%q could be deleted", name)
		}
	})
}

var ownName = regexp.MustCompile(`^[0-9a-f]{16}-\d{8}T\d{6}Z-(0|[1-9]\d*)\.(backup|unverified|disputed)$`)
