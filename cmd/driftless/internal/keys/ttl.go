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
func printStored(s cli.Streams, asJSON bool, key string, revision uint64, left time.Duration) error {
	err := printWrite(s, asJSON, &writeResult{
		Key: key, Done: true, Revision: revision, Remaining: kvjson.FormatTTL(uint64(left.Milliseconds())),
		message: fmt.Sprintf("stored at revision %d", revision),
	})
	if err == nil && left > 0 && !asJSON {
		fmt.Fprintf(s.Err, "driftless: the key keeps its TTL, and expires in about %v: --ttl forever removes the TTL\n", roughly(left))
	}
	return err
}

// timeLeftTimeout limits the request for a key's remaining TTL. It only adds to a command's result, so its failure is ignored.
const timeLeftTimeout = 2 * time.Second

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
