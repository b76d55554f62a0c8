package operations

import (
	"fmt"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

const (
	// pageItems is how many items a page of a range has at most, if the request sets no limit.
	pageItems = 1000
	pageBytes = 1 << 20
)

// PageBytes returns the size after which no further item or response is added to a message. The last of them may take
// the message beyond that size. PageBytes is a function so that the simulator can shrink the limit for all packages.
func PageBytes() int { return pageBytes }

// checkKey returns an error if a key is empty or too long.
func checkKey(key string) error {
	if len(key) == 0 || len(key) > kv.KeyBytesMax {
		return apierror.Of(&kv.KeySizeError{Bytes: len(key)})
	}
	return nil
}

// CheckWrittenKey returns an error for the client if a key can't be written, because it is empty, too long or not valid
// UTF-8.
func CheckWrittenKey(key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if !utf8.ValidString(key) {
		return apierror.New(protocol.BadKey, fmt.Sprintf("the key %q is not UTF-8", key))
	}
	return nil
}

// bytesToReserve returns how many bytes to reserve for an item's command. A value counts only up to its size limit,
// because a longer value is refused when the command is encoded: see checkSizeLimits in package kv.
func bytesToReserve(key string, value []byte) int {
	return len(key) + min(len(value), kv.ValueBytesMax)
}

// outcomeOf decodes the store's response to a command: whether the command has changed the store, and a revision. It
// returns an internal error if the store found the command invalid, which the earlier checks should have prevented.
func outcomeOf(response []byte) (changed bool, revision uint64, err error) {
	outcome, revision := kv.ParseResponse(response)
	if outcome == kv.Malformed || outcome == kv.TooLarge {
		return false, 0, apierror.New(protocol.Internal, "the store did not accept a command: "+outcome.String())
	}
	return outcome == kv.Done, revision, nil
}

// ItemOf converts an item of the store into its API message, without the TTL. The message shares the item's value.
func ItemOf(item *kv.Item) *api.Item {
	return &api.Item{Key: item.Key, Value: item.Value, Revision: item.Revision}
}

// storedItem is like [ItemOf], but also fills in the item's TTL from a view.
func storedItem(view kv.View, item *kv.Item) *api.Item {
	stored := ItemOf(item)
	stored.TtlMs = uint64(view.TTL(item.Key).Milliseconds())
	return stored
}
