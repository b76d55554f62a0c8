package protocol

import (
	"hash/crc32"
	"slices"
	"strings"
	"time"
)

// WatchHeartbeat is how often a server confirms that it can serve a watch, if the client has asked for that.
const WatchHeartbeat = time.Second

// LivenessProbe is what a client sends on a new connection to learn whether a silent server is running. The bytes are
// the alert close_notify of TLS, and a line break. A server with TLS closes the connection, and a server without TLS
// rejects the line as bad HTTP. Neither server computes a handshake or logs a warning.
const LivenessProbe = "\x15\x03\x03\x00\x02\x01\x00\n"

// MembersChecksum sums up the client addresses of a cluster's members, and is never 0. Heartbeats carry the checksum,
// so that a client asks for the members only when they have changed.
func MembersChecksum(addresses []string) uint32 {
	sorted := slices.Sorted(slices.Values(addresses))
	return max(1, crc32.ChecksumIEEE([]byte(strings.Join(sorted, " "))))
}
