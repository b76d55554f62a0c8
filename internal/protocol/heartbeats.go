package protocol

import (
	"hash/crc32"
	"slices"
	"strings"
	"time"
)

// WatchHeartbeat is how often a server confirms that it can serve a watch, if the client has asked for that.
const WatchHeartbeat = time.Second

// MembersChecksum sums up the client addresses of a cluster's members, and is never 0. Heartbeats carry the checksum,
// so that a client asks for the members only when they have changed.
func MembersChecksum(addresses []string) uint32 {
	sorted := slices.Sorted(slices.Values(addresses))
	return max(1, crc32.ChecksumIEEE([]byte(strings.Join(sorted, " "))))
}
