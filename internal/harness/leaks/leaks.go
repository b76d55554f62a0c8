// Package leaks fails a test that leaves goroutines running or files open. Unlike a count for the whole process, it
// tells tests apart that run in parallel: goroutines inherit a profiler label, and files lie in the test's directory.
package leaks

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// timeout is how long goroutines may take to end on a busy machine.
const timeout = 30 * time.Second

var (
	labels  atomic.Uint64
	checked sync.Map // tests
)

// Check has the test fail unless, after the cleanups that it registers from now on, the goroutines that it starts from
// now on have ended, and the files in its temporary directories are closed. Files are checked on Linux only.
// Further calls for the same test do nothing.
func Check(t testing.TB) {
	t.Helper()
	if _, again := checked.LoadOrStore(t, true); again {
		return
	}
	left := track(filepath.Dir(t.TempDir()))
	t.Cleanup(func() {
		checked.Delete(t)
		for end := time.Now().Add(timeout); ; time.Sleep(5 * time.Millisecond) {
			found := left()
			if len(found) == 0 || t.Failed() { // a test that has failed may have skipped its own cleaning up
				return
			}
			if time.Now().After(end) {
				t.Errorf("the test has left behind:\n%s", strings.Join(found, "\n"))
			}
		}
	})
}

// track labels the calling goroutine. The function that it returns, for the same goroutine, describes the goroutines
// that have inherited the label, and the open files below the directory.
func track(directory string) (left func() []string) {
	label := fmt.Sprint(labels.Add(1))
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("test", label)))
	return func() []string {
		pprof.SetGoroutineLabels(context.Background())
		return append(goroutines(label), openFiles(directory)...)
	}
}

// goroutines returns the stacks of the goroutines with a label.
func goroutines(label string) (stacks []string) {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder never fails
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if strings.Contains(stack, fmt.Sprintf(`"test":%q`, label)) {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}

// openFiles returns the names of the open files below a directory.
func openFiles(directory string) (names []string) {
	descriptors, _ := filepath.Glob("/proc/self/fd/*") // the pattern is valid
	for _, descriptor := range descriptors {
		if name, err := os.Readlink(descriptor); err == nil && strings.HasPrefix(name, directory+"/") {
			names = append(names, "the open file "+name)
		}
	}
	return names
}
