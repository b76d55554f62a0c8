package clusterview

import (
	"fmt"
	"slices"
	"strings"
)

// A Level says how healthy a cluster is.
type Level string

// The levels.
const (
	Healthy  Level = "healthy"
	Unknown  Level = "unknown"  // this server can't ask the others
	Degraded Level = "degraded" // it takes writes, and needs attention
	Failing  Level = "failing"  // it refuses writes, or its data differs
)

// Severity orders the levels, from healthy to failing.
func (l Level) Severity() int {
	return slices.Index([]Level{Healthy, Unknown, Degraded, Failing}, l)
}

// Health returns the level of the worst finding, and a summary that stays the same as long as the situation does.
func (c *Status) Health() (Level, string) {
	level, summary := Healthy, fmt.Sprintf("Server %d leads a cluster of %d.", c.Leader, len(c.Servers))
	if len(c.Findings) > 0 {
		level, summary = c.Findings[0].Level, c.Findings[0].Text
	}
	if level == Healthy || level == Degraded {
		summary = strings.TrimSpace(summary + " " + c.FailureTolerance())
	}
	return level, summary
}

// CanWrite reports whether the cluster has a leader, and is not known to be unable to commit the writes of clients.
func (c *Status) CanWrite() bool {
	return c.Leader != 0 && !c.isMajorityStalled() && len(checkRestore(c)) == 0
}

// FailureTolerance says how many more failures a cluster with a leader survives, or returns "" if that is not known.
func (c *Status) FailureTolerance() string {
	// A server that has just died is unreachable, until its peers stop counting it as heard.
	isInDoubt := func(s Server) bool {
		return s.State == NotAsked || s.State == Refusing || s.State == Unreachable && s.Part != "learner"
	}
	quorum := c.Quorum()
	switch spare := c.SpareVoters(); {
	case !c.Settled: // a status does not list both halves of a joint configuration
		return "A membership change is in progress."
	case slices.ContainsFunc(c.Servers, isInDoubt), spare < 0, c.seenSpareVoters() != spare:
		return ""
	case spare <= 0 && spare < quorum.Spare():
		return "Links are broken, so the failure of one voter may stop all writes."
	case spare <= 0 && len(quorum.Missing) == 0:
		return "The failure of any voter stops all writes."
	case spare <= 0:
		return "One more failure stops all writes."
	case spare == 1:
		return "Writes survive the failure of 1 voter."
	default:
		return fmt.Sprintf("Writes survive the failure of %d voters.", spare)
	}
}
