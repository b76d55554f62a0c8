package contract

// A Capability is a feature or fault that not every implementation supports.
type Capability uint8

// The capabilities. Everything else is required: starting up to seven servers, crashes and
// restarts, cutting and healing links in both directions, proposals, linearizable and stale
// reads, and reporting status and applied entries.
const (
	OneWayCuts       Capability = iota // cut a link in one direction
	Disturbances                       // lose, duplicate and delay messages
	Pauses                             // pause and resume a server
	UnsyncedData                       // hold a disk, so that a crash loses what was written
	Snapshots                          // compact on request, and catch up by snapshot
	Membership                         // change members, by way of learners
	GuardedPromotion                   // refuse to promote a learner that has not caught up
	Wipes                              // lose a disk and be admitted again
	Transfers                          // transfer leadership on request
	FollowerReads                      // linearizable reads at followers
	LeaseReads                         // reads by lease
	MixedVersions                      // run another release, and upgrade
	OldDisks                           // restore an earlier copy of a disk: see DiskCopier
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
