package simulate

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

// releasedSimulator is the playground's simulator, compressed. Only releases have it: tools/release adds a file that
// sets it.
var releasedSimulator []byte

// A playgroundBug is a bug of tools/bugs that the playground offers.
type playgroundBug struct{ name, about string }

func (b playgroundBug) address() string { return b.name + ".wasm.gz" }

// playgroundBugs are the bugs that can violate an invariant in the playground.
var playgroundBugs = []playgroundBug{
	{"vote-twice-in-a-term", "A server votes for two candidates in one term."},
	{"vote-ignores-log", "A server votes for a candidate whatever its log holds."},
	{"restart-forgets-the-vote", "A server forgets its vote when it restarts."},
	{"commit-counts-old-terms", "A leader commits an entry of an earlier term by counting its copies."},
	{"half-is-a-majority", "Half of the voters are taken for a majority."},
	{"speaks-before-durable", "Messages leave before what they say is on the disk."},
	{"no-check-quorum", "A leader that gets no answers continues to lead."},
	{"joint-needs-the-new-half-only", "In a joint configuration a majority of the new voters decides alone."},
	{"snapshot-claims-applied", "A snapshot is said to be newer than it is."},
}

// simulators returns the playground's simulators by file name. Each is built on its first request from this program's
// source, if that still exists.
func simulators(interrupted context.Context, s cli.Streams, plain bool) (map[string]func() ([]byte, error), error) {
	made := map[string]func() ([]byte, error){}
	if len(releasedSimulator) > 0 {
		made[plainSimulator] = func() ([]byte, error) { return releasedSimulator, nil }
		return made, nil
	}
	_, file, _, _ := runtime.Caller(0)
	root, err := sourceOf(file)
	if err != nil {
		return nil, err
	}
	made[plainSimulator] = sync.OnceValues(func() ([]byte, error) {
		return build(interrupted, s, root, plainSimulator, func(file string) []string {
			return []string{"build", "-trimpath", "-buildmode=c-shared", "-gcflags=all=-l", "-ldflags=-s -w", "-o", file, "./internal/viewer/playground"}
		}, "GOOS=wasip1", "GOARCH=wasm")
	})
	if plain {
		return made, nil
	}
	editable := sync.OnceValues(func() (string, error) { return outsideModuleCache(root) })
	for _, bug := range playgroundBugs {
		made[bug.address()] = sync.OnceValues(func() ([]byte, error) {
			source, err := editable()
			if err != nil {
				return nil, err
			}
			return build(interrupted, s, source, bug.address(), func(file string) []string {
				return []string{"run", "./tools/bugs", "--simulator", bug.name, "-o", file}
			})
		})
	}
	return made, nil
}

// sourceOf returns the repository's root, given the compile-time path of a file of this package.
func sourceOf(file string) (string, error) {
	root := filepath.Join(filepath.Dir(file), "..", "..", "..", "..")
	if _, err := os.Stat(filepath.Join(root, "internal", "viewer", "playground")); err != nil || !filepath.IsAbs(file) {
		return "", errors.New("this build contains no simulator for browsers, and its source is not here: use a " +
			"released binary, or run `go run ./cmd/driftless playground` in a clone of the repository")
	}
	return root, nil
}

func cacheDirectory() string {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	return filepath.Join(cache, "driftless")
}

// outsideModuleCache returns root, or a copy of that source tree if it is in the module cache, as after 'go install'.
// Bugs are built with an overlay, which the go command refuses in the module cache. A directory in the cache is
// recognized by the version in its name.
func outsideModuleCache(root string) (string, error) {
	if !strings.Contains(filepath.Base(root), "@v") {
		return root, nil
	}
	copied := filepath.Join(cacheDirectory(), "source-"+strings.ReplaceAll(filepath.Base(root), "@", "-"))
	if cli.Exists(copied) {
		return copied, nil
	}
	part := fmt.Sprintf("%s.part-%d", copied, os.Getpid())
	defer os.RemoveAll(part) //nolint:errcheck // it is left only after a failure
	err := os.CopyFS(part, os.DirFS(root))
	if err == nil {
		err = os.Rename(part, copied)
	}
	if err != nil && !cli.Exists(copied) { // If the copy exists despite the error, another process was faster.
		return "", fmt.Errorf("the source can't be copied out of the module cache: %w", err)
	}
	return copied, nil
}

// build builds and compresses a simulator. The file stays in the user's cache, which speeds up the next build.
func build(interrupted context.Context, s cli.Streams, root, name string, arguments func(file string) []string, environment ...string) ([]byte, error) {
	defer s.PrintDelayNotices(func() string { return "building " + name + "; the first build may take minutes" })()
	file := filepath.Join(cacheDirectory(), strings.TrimSuffix(name, ".gz"))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return nil, err
	}
	command := exec.CommandContext(interrupted, "go", arguments(file)...)
	command.Dir, command.Env = root, append(append(os.Environ(), "GOWORK=off"), environment...)
	if said, err := command.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("the simulator could not be built in %s: %w\n%s", root, err, said)
	}
	program, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var compressed bytes.Buffer
	to, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression) // as a release does; the level is valid
	_, _ = to.Write(program)                                        // into memory
	err = to.Close()
	return compressed.Bytes(), err
}
