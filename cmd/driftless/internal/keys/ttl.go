package keys

import (
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/kvjson"
)

// A timeToLive is [client.Change.TTL] as a flag.
type timeToLive time.Duration

// UnmarshalText implements [encoding.TextUnmarshaler].
func (t *timeToLive) UnmarshalText(text []byte) error {
	ms, err := kvjson.ParseTTL(string(text))
	*t = timeToLive(changeOf(&api.Change{TtlMs: ms}).TTL)
	return err
}

// ttlFlag is the flag of the commands that store one value.
type ttlFlag struct {
	TTL timeToLive `placeholder:"TIME" help:"Time to live (TTL), such as 10s, or 'forever' to remove the TTL. Without this flag, a key keeps its current expiry."`
}

// printStored prints that a value was stored. If the key has kept a TTL, the user learns that the new value will expire.
func (f ttlFlag) printStored(ctx context.Context, s cli.Streams, c *client.Client, asJSON bool, result *writeResult) error {
	result.Done, result.message = true, fmt.Sprintf("stored at revision %d", result.Revision)
	var left time.Duration
	if f.TTL == 0 && hasTTL(ctx, c, result.Key) {
		left = timeLeft(ctx, c, result.Key, client.Linearizable)
	}
	result.Remaining = kvjson.FormatTTL(uint64(left.Milliseconds()))
	err := printWrite(s, asJSON, result)
	if err == nil && left > 0 && !asJSON {
		fmt.Fprintf(s.Err, "driftless: the key keeps its TTL, and expires in about %v: --ttl forever removes the TTL\n", roughly(left))
	}
	return err
}

// timeLeftTimeout limits each request about a key's TTL. Such a request only adds to a command that has done its work, so
// its failure is ignored.
const timeLeftTimeout = 2 * time.Second

// hasTTL reports whether a key is known to expire. Unlike [timeLeft], it does not fetch the key's value.
func hasTTL(ctx context.Context, c *client.Client, key string) bool {
	ctx, cancel := context.WithTimeout(ctx, timeLeftTimeout)
	defer cancel()
	item, _ := withoutValue(ctx, c, key)
	return item.TTL != 0
}

// timeLeft returns a key's remaining TTL, or 0 if it is not known.
func timeLeft(ctx context.Context, c *client.Client, key string, freshness client.Freshness) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, timeLeftTimeout)
	defer cancel()
	if left, known, err := c.TimeLeft(ctx, key, freshness); err == nil && known {
		return left
	}
	return 0
}

// roughly rounds a remaining TTL for people.
func roughly(left time.Duration) time.Duration { return max(time.Second, left.Round(time.Second)) }
