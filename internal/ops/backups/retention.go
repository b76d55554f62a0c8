package backups

import (
	"cmp"
	"slices"
	"time"
)

// expired returns the good backups that a new one makes superfluous: those that are neither among the newest keep, the
// new one included, nor younger than keepFor.
func expired(earlier []file, added file, keep int, keepFor time.Duration) []file {
	// A later time comes from a wrong clock, and a higher revision from a cluster whose disks were all rolled back since. The new
	// backup replaces neither.
	replaced := slices.DeleteFunc(slices.Clone(earlier), func(f file) bool {
		return f.suffix != goodSuffix || !f.taken.Before(added.taken) || f.revision > added.revision
	})
	slices.SortFunc(replaced, func(one, other file) int { return other.taken.Compare(one.taken) })
	// A clock that was behind has given new backups old times, so the highest revisions stay, too.
	byRevision, kept := slices.Clone(replaced), min(keep-1, len(replaced))
	slices.SortStableFunc(byRevision, func(one, other file) int { return cmp.Compare(other.revision, one.revision) })
	return slices.DeleteFunc(replaced[kept:], func(f file) bool {
		return added.taken.Sub(f.taken) < keepFor || slices.Contains(byRevision[:kept], f)
	})
}
