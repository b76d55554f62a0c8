// Package overlay edits copies of a few files of Go, so that a seed decides all that the runtime leaves to chance. The
// go command takes the copies with its option -overlay.
//
// Invariants:
//
//   - Neither the installed Go nor any file of the product is edited.
//   - An edit whose place is not found exactly once is an error.
//   - No edit adds a line, so stack traces fit the installed sources.
//   - The result depends only on Go's files, so the build cache serves every run and every checkout.
package overlay

import (
	_ "embed" // for the file that is added to the runtime
	"fmt"
	"go/version"
	"os"
	"path/filepath"
	"regexp"
)

// The releases of Go with which the edits were tested. The edits also fit the other releases of these two series.
const (
	// Toolchain takes the place of an installed Go that the edits don't fit.
	Toolchain = "go1.26.8"
	// newestToolchain is the release that .ci/newestgo runs seeds with.
	newestToolchain = "go1.27.3"
)

//go:embed runtime.go.txt
var addedToRuntime []byte

// An edit replaces the match of a regular expression in a file below GOROOT/src.
type edit struct{ file, pattern, replacement string }

// prepend returns the edit that makes a statement the first of a function.
func prepend(file, function, statement string) edit {
	return edit{file, `^func ` + regexp.QuoteMeta(function) + `\(.*\{$`, "$0 " + statement}
}

func importRuntime(file string) edit { return edit{file, `^package \w+$`, `$0; import "runtime"`} }

var edits = []edit{
	// Nothing is preempted, and a system call keeps the only processor.
	{"runtime/proc.go", `^(const haveSysmon =).*`, "$1 false"},

	// The seed chooses which goroutine runs next.
	prepend("runtime/proc.go", "runqput", "if gp.bubble != nil { seededPut(gp); return }"),
	prepend("runtime/proc.go", "globrunqput", "if gp.bubble != nil { seededPut(gp); return }"),
	prepend("runtime/proc.go", "runqget",
		"if seeded.count > 0 && pp.runqhead == pp.runqtail { return seededGet(), false }"),
	prepend("runtime/proc.go", "runqempty", "if seeded.count > 0 { return false }"),

	// It also decides math/rand, crypto/rand, the order of maps, select, and timers that are due together.
	{"runtime/rand.go", `globalRand\.state\.Init\(\*seed\)`, "clear(seed[:]); $0"},
	prepend("runtime/rand.go", "rand", "if getg().bubble != nil { return seededNext() }"),
	{"runtime/select.go", `cheaprandn\(`, "randn("},
	// A timer draws when it is set. Go draws when it is queued, which a select does in the order of addresses.
	{"runtime/time.go", `t\.rand = cheaprand\(\)`, ""},
	{"runtime/time.go", `^\tt\.when = when$`, "$0; if t.isFake { t.rand = rand32() }"},
	importRuntime("crypto/internal/sysrand/rand.go"),
	prepend("crypto/internal/sysrand/rand.go", "Read", "runtime.SeededRead(b); return"),

	// The hash of a pointer depends on its address, which no seed decides. If every search begins at the first slot, a
	// key's place in a map follows from the order of insertions alone. That holds until the map is split, at 896 keys.
	prepend("internal/runtime/maps/map.go", "h1", "h = 0"),

	// A mutex does not look at the real clock, and virtual time passes while one is waited for.
	prepend("runtime/sema.go", "internal_sync_nanotime", "if getg().bubble != nil { return 1 }"),
	{
		"runtime/runtime2.go", `^var isIdleInSynctest.*`,
		"$0 waitReasonSyncMutexLock: true, waitReasonSyncRWMutexLock: true, waitReasonSyncRWMutexRLock: true,",
	},

	// A goroutine belongs to the simulated process that started it, be it through a timer.
	{"runtime/runtime2.go", `^\tbubble +\*synctestBubble`, "$0; process unsafe.Pointer"},
	{"runtime/proc.go", `newg\.bubble = callergp\.bubble`, "$0; newg.process = callergp.process"},
	{"runtime/proc.go", `gp\.bubble = nil`, "$0; gp.process = nil"},
	{"runtime/time.go", `^\tts \*timers$`, "$0; process unsafe.Pointer"},
	{"runtime/time.go", `t := new\(timeTimer\)`, "$0; t.process = getg().process"},
	{"runtime/time.go", `gp\.bubble = bubble`, "$0; gp.process = t.process"},
	{"runtime/time.go", `gp\.bubble = nil`, "$0; gp.process = nil"},

	// The simulator may hold up a goroutine wherever it locks or selects.
	importRuntime("sync/mutex.go"),
	prepend("sync/mutex.go", "(m *Mutex) Lock", "runtime.SeededCheckpoint()"),
	prepend("runtime/select.go", "selectgo", "SeededCheckpoint()"),

	// A run is short, and starts many goroutines. Growing their stacks and mapping small pages would slow it down.
	{"runtime/proc.go", `newg = malg\(stackMin\)`, "newg = malg(int32(startingStackSize))"},
	{"runtime/stack.go", `^(var startingStackSize uint32 =).*`, "$1 16 << 10"},
	prepend("runtime/stack.go", "gcComputeStartingStackSize", "if true { return }"),
	{"runtime/mem_linux.go", `^\t// Disable huge pages if the GODEBUG.*`, "sysHugePageOS(v, n)"},
}

// Fits reports whether the edits fit a version of Go.
func Fits(goVersion string) bool {
	series := version.Lang(goVersion)
	return series == version.Lang(Toolchain) || series == version.Lang(newestToolchain)
}

// Files returns the edited files of an installed Go, by their paths.
func Files(goroot, goVersion string) (map[string][]byte, error) {
	const remedy = "run it with GOTOOLCHAIN=" + Toolchain
	if !Fits(goVersion) {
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
