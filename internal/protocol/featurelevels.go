package protocol

// A feature level numbers the set of rules that all members of a cluster share. The level that is in force is part of
// the replicated state, and only rises. Exported names and printed messages call it "release", and the server's stored
// state and handshake call it ClusterVersion.
//
// Whatever an earlier binary could not read, or would do differently, needs a new feature level: add a constant here,
// raise [NewestFeatureLevel], and compare the constant with the level in force where the rule applies. Until the new
// level is in force, every member can be downgraded. A released constant never changes its value, because logs and
// snapshots store the level.
//
// Feature level 1 has the rules of 0.6.0, and so needs no constant. Servers of 0.6.0 report level 0 in their status.
const (
	// SessionNumbersFeatureLevel is the first level at which the session numbers of clients name their cluster.
	SessionNumbersFeatureLevel = 2
	// DigestsFeatureLevel is the first level at which servers compare digests of what they have applied.
	DigestsFeatureLevel = 2

	// StreamsFeatureLevel is the first level at which a snapshot may have an unknown length or be a backup, and keeps
	// the digests of the sessions' commands. State machines have versions from the same level on.
	StreamsFeatureLevel = 3
	// CoordinationFeatureLevel is the first level at which the store has transactions and keys that expire.
	CoordinationFeatureLevel = 3
	// RestoreFeatureLevel is the first level whose servers begin a cluster with a backup, and report their settings.
	// It is compared with the newest level that a server supports, because an empty server has no level in force.
	RestoreFeatureLevel = 3

	// NewestFeatureLevel is the newest level that this binary supports.
	NewestFeatureLevel = 3
)
