// Package overlay patches copies of a few files of the Go runtime and standard library, so that a seed determines the scheduling of
// goroutines and the random numbers. The go command compiles the copies in place of the originals through its flag -overlay.
//
// Invariants:
//
//   - Neither the installed Go nor any file of the product is modified.
//   - An edit whose pattern does not match exactly once is an error.
//   - No edit adds a line, so the line numbers in stack traces match the installed sources.
//   - The result depends only on Go's files, so all runs and checkouts share the build cache.
package overlay

import (
	_ "embed" // for the file that is added to the runtime
	"fmt"
	"go/version"
	"os"
	"path/filepath"
	"regexp"
)

// The edits were tested with these two releases of Go. [Supports] also accepts the other patch releases of the same minor versions.
const (
	// Toolchain is used instead of the installed Go if the edits don't support the installed version.
	Toolchain = "go1.26.8"
	// newestToolchain is the release that .ci/newestgo runs seeds with.
	newestToolchain = "go1.27.3"
)

//go:embed runtime.go.txt
var addedToRuntime []byte

// An edit replaces the match of a regular expression in a file below GOROOT/src.
type edit struct{ file, pattern, replacement string }

// prepend returns an edit that inserts a statement at the start of a function.
func prepend(file, function, statement string) edit {
	return edit{file, `^func ` + regexp.QuoteMeta(function) + `\(.*\{$`, "$0 " + statement}
}

func importRuntime(file string) edit { return edit{file, `^package \w+$`, `$0; import "runtime"`} }

var edits = []edit{
	// Without the runtime's monitor thread, no goroutine is preempted, and a goroutine in a system call keeps the only processor.
	{"runtime/proc.go", `^(const haveSysmon =).*`, "$1 false"},

	// The seed chooses which goroutine runs next.
	prepend("runtime/proc.go", "runqput", "if gp.bubble != nil { seededPut(gp); return }"),
	prepend("runtime/proc.go", "globrunqput", "if gp.bubble != nil { seededPut(gp); return }"),
	prepend("runtime/proc.go", "runqget",
		"if seeded.count > 0 && pp.runqhead == pp.runqtail { return seededGet(), false }"),
	prepend("runtime/proc.go", "runqempty", "if seeded.count > 0 { return false }"),

	// The seed also determines math/rand, crypto/rand, the iteration order of maps, the case that a select takes, and the order in
	// which simultaneous timers fire.
	{"runtime/rand.go", `globalRand\.state\.Init\(\*seed\)`, "clear(seed[:]); $0"},
	prepend("runtime/rand.go", "rand", "if getg().bubble != nil { return seededNext() }"),
	{"runtime/select.go", `cheaprandn\(`, "randn("},
	// Timers that fire at the same time are ordered by a random number, which these two edits draw when a timer is set. Unpatched
	// Go draws the number when the timer is queued, but a select queues timers in the order of their channels' addresses, which
	// varies between runs.
	{"runtime/time.go", `t\.rand = cheaprand\(\)`, ""},
	{"runtime/time.go", `^\tt\.when = when$`, "$0; if t.isFake { t.rand = rand32() }"},
	importRuntime("crypto/internal/sysrand/rand.go"),
	prepend("crypto/internal/sysrand/rand.go", "Read", "runtime.SeededRead(b); return"),

	// The hash of a pointer depends on its address, which varies between runs. If every lookup starts probing at the first slot, a
	// key's position in a map depends only on the order of insertions. This holds until the map's table is split, at 896 keys.
	prepend("internal/runtime/maps/map.go", "h1", "h = 0"),

	// A mutex must not read the real clock, and virtual time must be able to advance while a goroutine waits for a mutex.
	prepend("runtime/sema.go", "internal_sync_nanotime", "if getg().bubble != nil { return 1 }"),
	{
		"runtime/runtime2.go", `^var isIdleInSynctest.*`,
		"$0 waitReasonSyncMutexLock: true, waitReasonSyncRWMutexLock: true, waitReasonSyncRWMutexRLock: true,",
	},

	// A goroutine belongs to the simulated process that started it, either directly or through a timer.
	{"runtime/runtime2.go", `^\tbubble +\*synctestBubble`, "$0; process unsafe.Pointer"},
	{"runtime/proc.go", `newg\.bubble = callergp\.bubble`, "$0; newg.process = callergp.process"},
	{"runtime/proc.go", `gp\.bubble = nil`, "$0; gp.process = nil"},
	{"runtime/time.go", `^\tts \*timers$`, "$0; process unsafe.Pointer"},
	{"runtime/time.go", `t := new\(timeTimer\)`, "$0; t.process = getg().process"},
	{"runtime/time.go", `gp\.bubble = bubble`, "$0; gp.process = t.process"},
	{"runtime/time.go", `gp\.bubble = nil`, "$0; gp.process = nil"},

	// These edits call the simulator, which may delay the goroutine, at the start of sync.Mutex.Lock and of a select.
	importRuntime("sync/mutex.go"),
	prepend("sync/mutex.go", "(m *Mutex) Lock", "runtime.SeededCheckpoint()"),
	prepend("runtime/select.go", "selectgo", "SeededCheckpoint()"),

	// A run is short and starts many goroutines, so larger initial stacks and huge pages make it faster.
	{"runtime/proc.go", `newg = malg\(stackMin\)`, "newg = malg(int32(startingStackSize))"},
	{"runtime/stack.go", `^(var startingStackSize uint32 =).*`, "$1 16 << 10"},
	prepend("runtime/stack.go", "gcComputeStartingStackSize", "if true { return }"),
	{"runtime/mem_linux.go", `^\t// Disable huge pages if the GODEBUG.*`, "sysHugePageOS(v, n)"},
}

// Supports reports whether the edits support the given version of Go.
func Supports(goVersion string) bool {
	series := version.Lang(goVersion)
	return series == version.Lang(Toolchain) || series == version.Lang(newestToolchain)
}

// Files returns the patched contents of the files under goroot, keyed by path.
func Files(goroot, goVersion string) (map[string][]byte, error) {
	const remedy = "run it with GOTOOLCHAIN=" + Toolchain
	if !Supports(goVersion) {
		return nil, fmt.Errorf("the simulator edits the runtime of %s or %s, and this is %s: %s",
			version.Lang(Toolchain), version.Lang(newestToolchain), goVersion, remedy)
	}
	files := map[string][]byte{filepath.Join(goroot, "src", "runtime", "seeded.go"): addedToRuntime}
	for _, e := range edits {
		path := filepath.Join(goroot, "src", e.file)
		if files[path] == nil {
			original, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			files[path] = original
		}
		place := regexp.MustCompile("(?m)" + e.pattern)
		if found := len(place.FindAllIndex(files[path], -1)); found != 1 {
			return nil, fmt.Errorf("%s has %d matches of %s instead of one: %s", path, found, e.pattern, remedy)
		}
		files[path] = place.ReplaceAll(files[path], []byte(e.replacement))
	}
	return files, nil
}
