package backups

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	timeLayout = "20060102T150405Z"

	goodSuffix       = ".backup"
	unverifiedSuffix = ".unverified"
	// disputedSuffix marks an intact backup of a server whose data may be wrong. Such a backup does not count as a
	// success, and is never deleted, since that server's data may also be right.
	disputedSuffix = ".disputed"
)

// A file is a scheduled backup. Its name holds all that is known about it, so that a listing is the only state of the
// schedule. `cluster backup` puts no time into its file names, so its files are never mistaken for scheduled backups.
type file struct {
	cluster  uint64
	taken    time.Time // whole seconds
	revision uint64
	suffix   string
}

// verified reports whether the file was read back, and found to hold what its server had sent.
func (f file) verified() bool { return f.suffix != unverifiedSuffix }

// name returns CLUSTER-TIME-REVISION and a suffix. The names of one cluster sort by time.
func (f file) name() string {
	return fmt.Sprintf("%s%s-%d%s", namePrefix(f.cluster), f.taken.UTC().Format(timeLayout), f.revision, f.suffix)
}

// namePrefix returns how the names of a cluster's backups begin.
func namePrefix(cluster uint64) string { return fmt.Sprintf("%016x-", cluster) }

// parseName accepts only names that [file.name] returns.
func parseName(name string) (file, bool) {
	stem, extension, _ := strings.Cut(name, ".")
	fields := strings.Split(stem, "-")
	f := file{suffix: "." + extension}
	if len(fields) != 3 || f.suffix != goodSuffix && f.suffix != unverifiedSuffix && f.suffix != disputedSuffix {
		return file{}, false
	}
	// Parse errors need no check, because after one the final comparison of the names fails.
	f.cluster, _ = strconv.ParseUint(fields[0], 16, 64)
	f.taken, _ = time.Parse(timeLayout, fields[1])
	f.revision, _ = strconv.ParseUint(fields[2], 10, 64)
	return f, f.name() == name
}
