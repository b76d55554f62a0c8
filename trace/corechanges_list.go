package trace

// listedCores are the cores of raft/CHANGES.md, the oldest first. The list is written by
// `go test ./internal/checks/laws -run Core -update`.
var listedCores = []listedCore{
	{"1d665c0c966c3ca1", ""},
	{"5cf44aa2eb60adb9", "the peer to ask for a lost body was drawn by tossing coins, so the last of many servers was hardly ever asked, and a repair that only it could do took too long"},
	{"4fea409e36fa47b4", "a leader that had compacted what it alone knew to be committed filled its followers' logs to the last entry, so that none of them could lead without it; followers keep half the reserve"},
	{"545448287c0ff087", "a change of members that left no quorum in contact was accepted, and ended the cluster for good: a live voter removed while another was dead"},
	{"acbf859fb215a32d", "a server that had lost the body of an old entry waited for a snapshot that no server sent, or stopped all writes while one was sent, or handed over leadership for a body that a peer had"},
	{"a6cb952e4cb602cc", "leaders that came and went without a commit filled the table of term runs, and then no server could ever lead"},
	{"fdd25baa453ebd40", "a voter with a shorter election timeout than the leader's counted for the leader's lease, which then served reads after another leader was elected"},
	{"ffd4f0635f385a04", "a server that found a lost body while it asked for pre-votes never campaigned to get a snapshot for it, so that no server led if its log was the longest"},
	{"f2b5e70f72699e21", "a voter whose election timeout was shorter than the leader's by less than the allowed clock error still counted for a lease"},
	{"e4ef5496f6ad3c9e", "entries were applied from a storage that had failed, and could be ones that its failed write should have replaced"},
	{"88c34c9801544434", "slow disks ended every election and every leader, a learner that trailed by a round trip got no vote, and a snapshot took a round trip for each chunk; the new rules apply with the settings StallTimeout and ChunksInFlight"},
	{"65bb14f593fa5952", "followers waited for an election timeout although their leader's process was known to have ended; the new rules apply after the input PeerLost"},
	{"19cf77aecf94bec0", "the followers of a silent leader waited for up to two election timeouts, and a wait for the lease of a longer, earlier timeout also stopped transfers; the new rules apply after Driver.HintAtSilence, which 0.10.0 already has, and after Driver.HonorEarlierLease"},
}
