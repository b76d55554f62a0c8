package trace

import (
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/raft"
)

// A listedCore is a row of raft/CHANGES.md: a core's fingerprint, and the bug it fixes.
type listedCore struct{ fingerprint, finding string }

// ChangesSince lists the changes to the core since the recorded fingerprint, which may explain
// why a replay differs. It returns "" for the current core.
func ChangesSince(recorded string) string {
	at := listedAt(recorded)
	switch {
	case recorded == raft.Fingerprint:
		return ""
	case at < 0:
		return fmt.Sprintf("It was recorded with core %s, of which core %s knows nothing: replay it with the version that recorded it", recorded, raft.Fingerprint)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "It was recorded with core %s. The core has changed since, which may explain it:", recorded)
	for _, later := range listedCores[at+1:] {
		fmt.Fprintf(&text, "\n  %s: %s", later.fingerprint, later.finding)
	}
	return text.String()
}

// firstWithLeases is the first core whose heartbeats carry the leader's lease duration.
const firstWithLeases = "fdd25baa453ebd40"

// listedAt returns the index of a core in listedCores, or -1.
func listedAt(core string) int {
	return slices.IndexFunc(listedCores, func(c listedCore) bool { return c.fingerprint == core })
}
