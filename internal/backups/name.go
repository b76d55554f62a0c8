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
)

// A file is a scheduled backup. Its name holds all that is known about it, so that a listing is the only state of the
// schedule. `cluster backup` puts no time into its names, so its files are never taken for these.
type file struct {
	cluster  uint64
	taken    time.Time // whole seconds
	revision uint64
	verified bool
}

// name returns CLUSTER-TIME-REVISION and a suffix. The names of one cluster sort by time.
func (f file) name() string {
	suffix := unverifiedSuffix
	if f.verified {
		suffix = goodSuffix
	}
	return fmt.Sprintf("%s%s-%d%s", namePrefix(f.cluster), f.taken.UTC().Format(timeLayout), f.revision, suffix)
}

// namePrefix returns how the names of a cluster's backups begin.
func namePrefix(cluster uint64) string { return fmt.Sprintf("%016x-", cluster) }

// parseName accepts only names that [file.name] returns.
func parseName(name string) (file, bool) {
	stem, _, _ := strings.Cut(name, ".")
	fields := strings.Split(stem, "-")
	if len(fields) != 3 {
		return file{}, false
	}
	f := file{verified: strings.HasSuffix(name, goodSuffix)}
	// After an error the names differ.
	f.cluster, _ = strconv.ParseUint(fields[0], 16, 64)
	f.taken, _ = time.Parse(timeLayout, fields[1])
	f.revision, _ = strconv.ParseUint(fields[2], 10, 64)
	return f, f.name() == name
}
