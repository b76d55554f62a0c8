package surface

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAProgramLivesWithWhatIsLooserAndNotWithWhatIsTighter(t *testing.T) {
	for _, c := range []struct {
		name, released, now string
		keeps               bool
	}{
		{"nothing has changed", "switch", "switch", true},
		{"another type", "whole number", "text", false},
		{"another default", "time, default 10s", "time, default 20s", false},
		{"a limit dropped", "whole number; from 0; up to 9", "whole number; from 0", true},
		{"a limit added", "whole number; from 0", "whole number; from 0; up to 9", false},
		{"a higher limit", "whole number; up to 9", "whole number; up to 10", true},
		{"a lower limit", "whole number; up to 10", "whole number; up to 9", false},
		{"smaller values", "whole number; from 4", "whole number; from 0.5", true},
		{"no small values", "whole number; from 0", "whole number; from 4", false},
		{"one more choice", "text; one of a, b", "text; one of a, b, c", true},
		{"one choice less", "text; one of a, b", "text; one of a, c", false},
		{"one thing less that is needed", "command; needs argument 1, argument 2", "command; needs argument 1", true},
		{"one thing more that is needed", "command; needs argument 1", "command; needs argument 1, --to", false},
		{"the first thing that is needed", "command", "command; needs argument 1", false},
		{"a field that is always there", "text; may be missing", "text", true},
		{"a field that is not always there any more", "text", "text; may be missing", false},
		{"a function in a variable", "func(int) error", "var func(int) error", true},
		{"a variable that can't be set any more", "var func(int) error", "func(int) error", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if isCompatible(c.released, c.now) != c.keeps {
				t.Errorf("from %q to %q: a program can live with it: %v", c.released, c.now, !c.keeps)
			}
		})
	}
}

func TestABrokenPromiseIsFound(t *testing.T) {
	released := []release{{"0.6.0", Promises{"get": "func()", "port": "type interface; needs A"}}, {"0.10.0", Promises{"set": "func()"}}}
	now := Promises{"get": "func()", "port": "type interface; needs A", "set": "func()", "add": "func()"}
	for _, c := range []struct {
		name   string
		change func(now, next Promises)
		want   []string
	}{
		{"none is", func(Promises, Promises) {}, nil},
		{"a released name that is gone", func(now, _ Promises) { delete(now, "get") }, []string{"get = func()\n\tis promised since release 0.6.0, and is gone"}},
		{"one of a later release", func(now, _ Promises) { delete(now, "set") }, []string{"set = func()\n\tis promised since release 0.10.0, and is gone"}},
		{"another meaning", func(now, _ Promises) { now["get"] = "func(int)" }, []string{"get = func()\n\tis promised since release 0.6.0, and is now func(int):"}},
		{"a method more for those who implement it", func(now, _ Promises) { now["port"] = "type interface; needs A, B" }, []string{"is now type interface; needs A, B:"}},
		{"another meaning that was accepted by hand", func(now, next Promises) { now["get"], next["get"] = "func(any)", "func(any)" }, nil},
		{"another meaning than was accepted", func(now, next Promises) { now["get"], next["get"] = "func(int)", "func(any)" }, []string{"is now func(int):"}},
		{"a method less for those who implement it", func(now, _ Promises) { now["port"] = "type interface" }, []string{"port = type interface\n\tasks less of programs than release 0.6.0 did"}},
		{"one that is listed", func(now, next Promises) { now["port"], next["port"] = "type interface", "type interface" }, nil},
		{"one that is back before it was released", func(_, next Promises) { next["port"] = "type interface" }, []string{"port = type interface\n\tis in next, was never released"}},
		{"a new name", func(_, next Promises) { delete(next, "add") }, []string{"add = func()\n\tis new, and every later release will have to keep it"}},
		{"a new name that is gone again", func(now, _ Promises) { delete(now, "add") }, []string{"add = func()\n\tis in next, was never released"}},
		{"a new name that has changed", func(now, _ Promises) { now["add"] = "func(int)" }, []string{"add = func()\n\tis in next, was never released"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			now, next := maps.Clone(now), Promises{"add": "func()"}
			c.change(now, next)
			got := now.violations(released, next)
			for i := range max(len(got), len(c.want)) {
				if i >= len(got) || i >= len(c.want) || !strings.Contains(got[i], c.want[i]) {
					t.Fatalf("got %q\nwant %q", got, c.want)
				}
			}
		})
	}
}

func TestOnlyWhatNobodyImplementsMayGainAMethod(t *testing.T) {
	released := []release{{"0.7.0", Promises{
		"api.Client": "type interface", "typed.State": "type[T any] interface; needs Apply", "api.Item": "type struct",
		"v1.Cluster.Add": "rpc(v1.A) returns (v1.B)",
	}}}
	for added, want := range map[string]bool{
		"api.Client.Lock": true, "typed.State.Lock": true, "v1.Cluster.Lock": true,
		"api.Item.Lock": false, "api.Locker.Lock": false, "v1.Locks.Lock": false, "v1.LockRequest": false,
	} {
		now := maps.Clone(released[0].list)
		now[added] = "method func()"
		found := now.violations(released, now.additions(released, nil))
		if got := len(found) > 0; got != want {
			t.Errorf("%s is refused after an update: got %v, want %v: %q", added, got, want, found)
		}
	}
}

func TestAnUpdatePromisesWhatIsNewAndExcusesNothing(t *testing.T) {
	released := []release{{"0.6.0", Promises{"get": "func()", "set": "func()", "gone": "func()", "limit": "number; up to 9", "same": "text"}}}
	now := Promises{"get": "func(int)", "set": "func(any)", "add": "func()", "limit": "number", "same": "text"}
	next := now.additions(released, Promises{"set": "func(any)", "never released": "func()"})
	if want := (Promises{"set": "func(any)", "add": "func()", "limit": "number"}); !maps.Equal(next, want) {
		t.Errorf("got\n%vwant\n%v", next, want)
	}
	if found := now.violations(released, next); len(found) != 2 {
		t.Errorf("get has changed and gone is gone, and found was %q", found)
	}
}

func TestAListIsReadAsItWasWritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "next", "list.txt")
	p := Promises{"flag": "text, default a = b", "metric": "", "limit": "whole number; up to 9"}
	if err := write(path, p); err != nil {
		t.Fatal(err)
	}
	if got := read(t, path); !maps.Equal(got, p) {
		t.Errorf("got\n%vwant\n%v", got, p)
	}
	if err := write(path, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("a list of nothing should not be there")
	}
}
