package contract

// A Capability is a feature or fault that not every implementation supports.
type Capability uint8

// These are the optional capabilities, which an implementation declines through [Runner.Lacks]. Everything else is
// required: starting up to seven servers, crashes and restarts, cutting and healing links in both directions,
// proposals, linearizable and stale reads, and reporting status and applied entries.
const (
	// OneWayCuts is the ability to cut a link in only one direction, with [Cluster.Cut].
	OneWayCuts Capability = iota
	// Disturbances is the ability to lose, duplicate and delay messages, with [Cluster.Disturb].
	Disturbances
	// Pauses is the ability to suspend and resume a server, with [Cluster.Pause].
	Pauses
	// UnsyncedData is the ability to keep writes from becoming durable, with [Cluster.HoldDisk], so that a crash loses
	// them.
	UnsyncedData
	// Snapshots is the ability to compact the log on request, and to bring a follower up to date with a snapshot.
	Snapshots
	// Membership is the ability to change the members, where a new voter first joins as a learner.
	Membership
	// GuardedPromotion means that a leader refuses to promote a learner that has not caught up.
	GuardedPromotion
	// Wipes is the ability to erase a server's disk, with [Cluster.Wipe], and to add the server as a new member.
	Wipes
	// Transfers is the ability to transfer leadership on request.
	Transfers
	// FollowerReads is the ability of followers to serve linearizable reads.
	FollowerReads
	// LeaseReads is the ability of a leader to serve reads under a read lease.
	LeaseReads
	// MixedVersions is the ability to start servers on the previous release, and to upgrade them one at a time with
	// [Cluster.Upgrade].
	MixedVersions
	// OldDisks is the ability to restore an earlier copy of a server's disk: see [DiskCopier].
	OldDisks
	capabilities
)

var capabilityNames = [capabilities]string{
	OneWayCuts: "one-way cuts", Disturbances: "a disturbed network", Pauses: "pauses", UnsyncedData: "unsynced data",
	Snapshots: "snapshots", Membership: "membership changes",
	GuardedPromotion: "guarded promotion", Wipes: "wiped disks", Transfers: "transfers of leadership",
	FollowerReads: "reads at followers", LeaseReads: "reads by lease", MixedVersions: "several releases",
	OldDisks: "old disks",
}

// String returns the capability's name.
func (c Capability) String() string {
	if c < capabilities {
		return capabilityNames[c]
	}
	return "unknown capability"
}
