package firststate

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A Backup identifies the backup with which a restored server begins. The zero value stands for none, or for a backup
// that is not known.
type Backup struct {
	Index  uint64 // Index is the last entry of the earlier cluster that the backup includes, or 0 if it is not known.
	Bytes  uint64
	Digest uint64 // Digest is a hash of the backup's bytes.
}

// maxIdleEntries is how far apart the backups of an idle cluster's servers may end. Each election adds an entry, and
// restarting every member of the largest cluster causes at most two elections for each member.
const maxIdleEntries = 2 * raft.MaxMembers

// CompareBackups returns the verdict about the backups of two servers. Different bytes prove nothing, because two
// servers may save the same state differently. Neither do slightly different indexes, because of elections. So backups
// count as different if they have both other indexes and other lengths, or if elections can't explain their indexes. The
// second test is for states of a fixed size, and for databases, which grow by whole pages.
func CompareBackups(a, b Backup) Verdict {
	earlier, later := min(a.Index, b.Index), max(a.Index, b.Index)
	switch {
	case a == Backup{} || b == Backup{}:
		return Unknown
	case a == b:
		return Same
	case earlier != later && a.Bytes != b.Bytes, earlier != 0 && later-earlier > maxIdleEntries:
		return Different
	}
	return Doubtful
}

// BackupDifference returns the error of a server whose backup is [Different] from that of a peer.
func BackupDifference(own Backup, peer string, theirs Backup) error {
	return fmt.Errorf("this server and %s were restored from different backups, which end at the entries %d and %d. If the other "+
		"servers already serve, replace this server with an empty one. Otherwise start over with new directories: restore one "+
		"server alone from the best backup, and then add the others", peer, own.Index, theirs.Index)
}
