package firststate

import "fmt"

// A Backup identifies the backup with which a restored server begins. The zero value stands for none, or for a backup
// that is not known.
type Backup struct {
	Index  uint64 // Index is the last entry of the earlier cluster that the backup includes, or 0 if it is not known.
	Bytes  uint64
	Digest uint64 // Digest is a hash of the backup's bytes.
}

// CompareBackups returns the verdict about the backups of two servers. Different bytes prove nothing, because two
// servers may save the same state differently. Neither do different indexes, because an election adds an entry to the log
// of an idle cluster. Backups count as different only if one has both another index and another length.
func CompareBackups(a, b Backup) Verdict {
	switch {
	case a == Backup{} || b == Backup{}:
		return Unknown
	case a == b:
		return Same
	case a.Index != b.Index && a.Bytes != b.Bytes:
		return Different
	}
	return Doubtful
}

// BackupDifference returns the error of a server whose backup is [Different] from that of a peer.
func BackupDifference(own Backup, peer string, theirs Backup) error {
	return fmt.Errorf("this server and %s were restored from different backups, which end at the entries %d and %d: empty the "+
		"directories of all restored servers, restore one server alone from the best backup, and then add the others",
		peer, own.Index, theirs.Index)
}
