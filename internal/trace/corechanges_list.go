package trace

// listedCores are the cores of raft/CHANGES.md, the oldest first. The list is written by
// `go test ./internal/harness/checks/laws -run Core -update`.
var listedCores = []listedCore{
	{"1d665c0c966c3ca1", ""},
	{"5cf44aa2eb60adb9", "the choice of a peer to ask for a damaged entry favoured the low slots, so a repair took too long if only the last of many servers had the entry; fetchDamaged now chooses uniformly"},
	{"4fea409e36fa47b4", "a leader could fill its followers' logs completely and fail before they learned the commit index, so that no follower had room for the no-op of a new term; followers now keep half of Settings.Reserve free"},
	{"545448287c0ff087", "a membership change that left no live quorum, such as the removal of a live voter while another voter was dead, was accepted and stopped the cluster permanently; such a change is now refused with NoQuorum"},
	{"acbf859fb215a32d", "a server with a damaged entry that its peers had compacted could wait for a snapshot that no server sent, or block all writes while the snapshot was sent, and a leader transferred leadership for a damaged entry that it could have fetched; a server now campaigns for a compacted entry, and a leader tries FetchEntry first"},
	{"a6cb952e4cb602cc", "a series of leaders that committed nothing filled the table of term runs with their no-ops, after which no server could lead; near that limit, a leader now defers its no-op until a quorum has all earlier entries"},
	{"fdd25baa453ebd40", "a voter with a shorter election timeout than the leader's counted towards the leader's lease, so the leader could serve lease reads after a successor was elected; heartbeats now state how long a voter must not vote, and a voter that cannot promise as much does not count"},
	{"ffd4f0635f385a04", "a server that found a damaged entry while it was a pre-candidate never campaigned to get a snapshot, so no leader was elected if that server had the longest log; such a server now campaigns too"},
	{"f2b5e70f72699e21", "a voter still counted towards a lease if its election timeout was shorter than the leader's by less than the allowed clock error; any shorter timeout now excludes the voter"},
	{"e4ef5496f6ad3c9e", "after the storage had failed, the driver still delivered entries to the state machine, including entries that the failed write should have replaced; Driver.Next now returns nothing after a failure"},
	{"88c34c9801544434", "on slow disks, elections timed out before the votes were durable and every leader stepped down, a learner that trailed by one round trip was never promoted, and a snapshot took one round trip for each chunk; the new rules apply if Settings.StallTimeout and Settings.ChunksInFlight are set"},
	{"65bb14f593fa5952", "followers waited for an election timeout even when the leader's process was known to have ended; after the hint Driver.PeerLost, they now take turns to campaign at once"},
	{"19cf77aecf94bec0", "the followers of a silent leader waited for up to two election timeouts, and the wait for a lease from before a restart with a shorter timeout also blocked leadership transfers; the new rules apply after Driver.HintAtSilence, which release 0.10.0 already has, and after Driver.HonorEarlierLease"},
	{"19cf77aecf94bec0", "a leader with a slow disk handed over to a voter with a fast disk that could not serve clients, so the leadership circled; after Driver.PeersUnfit it passes over such voters"},
}
