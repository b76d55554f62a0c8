package laws

import (
	"crypto/sha256"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/behaviourhash"
	"github.com/driftless-raft/driftless/raft"
)

var (
	update   = flag.Bool("update", false, "take what the core does now for what it shall do: write testdata/behaviour.txt and raft/fingerprint.go")
	sameCore = flag.Bool("same-core", false, "with -update: the inputs have changed and the core has not, so that it keeps its fingerprint")
)

// behaviourFile holds the core's fingerprint and what the core does with the inputs of
// package behaviourhash.
const behaviourFile = "testdata/behaviour.txt"

// A knownCore is what stands in behaviourFile.
type knownCore struct {
	fingerprint string
	results     map[string]string // by the name of a part
}

// readCore reads lines of a name, a colon and a result; the fingerprint is the first.
func readCore(text string) knownCore {
	known := knownCore{results: map[string]string{}}
	for line := range strings.Lines(text) {
		name, result, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if name == "core" {
			known.fingerprint = result
		} else {
			known.results[name] = result
		}
	}
	return known
}

// changed lists the known parts of which something else has come now. New parts don't
// count: the core does all that it did.
func (k *knownCore) changed(now []behaviourhash.Part) []string {
	results := map[string]string{}
	var names []string
	for _, part := range now {
		results[part.Name] = part.Result
		if known, is := k.results[part.Name]; is && known != part.Result {
			names = append(names, part.Name+": "+part.Result+", and not "+known)
		}
	}
	for name := range k.results {
		if _, is := results[name]; !is {
			names = append(names, name+": not there any more")
		}
	}
	return names
}

// fingerprintOf is the fingerprint of a core that does something new.
func fingerprintOf(parts []behaviourhash.Part) string {
	hash := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(hash, "%s: %s\n", part.Name, part.Result)
	}
	return hex.EncodeToString(hash.Sum(nil))[:16]
}

const behaviourChanged = `core %s does something else than before:
	%s
If the core should do what it did: the last change of raft/ is a mistake. go test ./raft ./internal/sim/explore may say more.
If it should not: add a row for core %s to the end of raft/CHANGES.md, with what was found, the seed or script
that shows it and the regression test, and run
	go test ./internal/harness/checks/laws -run Core -update
If raft/ is as it was, and the explorer or a script has changed: run that with -same-core, too.`

func TestTheCoreDoesWhatItsFingerprintStandsFor(t *testing.T) {
	if testing.Short() {
		t.Skip("short runs are for the race detector, and it takes 3 seconds without that")
	}
	text, err := os.ReadFile(behaviourFile)
	if err != nil {
		t.Fatal(err)
	}
	known, now := readCore(string(text)), behaviourhash.Run(t.Context())
	changed, fingerprint := known.changed(now), known.fingerprint
	if len(changed) > 0 && !*sameCore {
		fingerprint = fingerprintOf(now)
	}
	switch {
	case *update:
		writeCore(t, fingerprint, now)
	case len(changed) > 0:
		t.Errorf(behaviourChanged, known.fingerprint, strings.Join(changed, "\n\t"), fingerprint)
	case raft.Fingerprint != fingerprint:
		t.Errorf("raft.Fingerprint is %s, but %s is known to do what this core does: go test ./internal/harness/checks/laws -run Core -update", raft.Fingerprint, fingerprint)
	}
}

// writeCore writes down what the core does, and its fingerprint.
func writeCore(t *testing.T, fingerprint string, parts []behaviourhash.Part) {
	t.Helper()
	var text strings.Builder
	fmt.Fprintf(&text, "core: %s\n", fingerprint)
	for _, part := range parts {
		fmt.Fprintf(&text, "%s: %s\n", part.Name, part.Result)
	}
	source := fmt.Sprintf(`package raft

// Fingerprint is a hash of the core's behaviour on a fixed set of inputs. It changes when the behaviour changes, but
// not when comments or private names do. raft/CHANGES.md lists the changes. The constant is written by
// `+"`go test ./internal/harness/checks/laws -run Core -update`"+`.
const Fingerprint = %q
`, fingerprint)
	for name, text := range map[string]string{
		behaviourFile: text.String(), filepath.Join("..", "..", "..", "..", "raft", "fingerprint.go"): source,
	} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestACoreThatDoesSomethingElseIsAnother(t *testing.T) {
	known := readCore("core: 00000000000000aa\na: 1\nb: 2 states: 3\n")
	same := []behaviourhash.Part{{Name: "a", Result: "1"}, {Name: "b", Result: "2 states: 3"}}
	if known.fingerprint != "00000000000000aa" || len(known.changed(same)) != 0 {
		t.Errorf("%+v: %q", known, known.changed(same))
	}
	if more := append(same[:2:2], behaviourhash.Part{Name: "c"}); len(known.changed(more)) != 0 {
		t.Errorf("with more inputs it does all that it did, but %q", known.changed(more))
	}
	for _, other := range [][]behaviourhash.Part{same[:1], {same[0], {Name: "b", Result: "2"}}} {
		if len(known.changed(other)) != 1 || fingerprintOf(other) == fingerprintOf(same) {
			t.Errorf("%v: %q", other, known.changed(other))
		}
	}
}
