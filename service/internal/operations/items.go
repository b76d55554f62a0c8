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
	pageItems = 1000
	pageBytes = 1 << 20
)

// PageBytes returns the length at which a message with many items or answers ends. The last of them may exceed it. This
// is a function so that the simulator can shrink the limit for all packages.
func PageBytes() int { return pageBytes }

// checkKey returns an error if a key is empty or too long.
func checkKey(key string) error {
	if len(key) == 0 || len(key) > kv.KeyBytesMax {
		return apierror.Of(&kv.KeySizeError{Bytes: len(key)})
	}
	return nil
}

// CheckWrittenKey is checkKey for a write, whose key must also be UTF-8.
func CheckWrittenKey(key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if !utf8.ValidString(key) {
		return apierror.New(protocol.BadKey, fmt.Sprintf("the key %q is not UTF-8", key))
	}
	return nil
}

// bytesToReserve returns how many bytes to reserve for an item. A value above the limit is refused when its command is
// encoded: see checkSizeLimits in package kv.
func bytesToReserve(key string, value []byte) int {
	return len(key) + min(len(value), kv.ValueBytesMax)
}

// outcomeOf decodes a response of the store: whether the command has changed it, and a revision.
func outcomeOf(response []byte) (changed bool, revision uint64, err error) {
	outcome, revision := kv.ParseResponse(response)
	if outcome == kv.Malformed || outcome == kv.TooLarge {
		return false, 0, apierror.New(protocol.Internal, "the store did not accept a command: "+outcome.String())
	}
	return outcome == kv.Done, revision, nil
}

// ItemOf converts an item for clients.
func ItemOf(item *kv.Item) *api.Item {
	return &api.Item{Key: item.Key, Value: item.Value, Revision: item.Revision}
}

// storedItem is [ItemOf] with the time to live.
func storedItem(view kv.View, item *kv.Item) *api.Item {
	stored := ItemOf(item)
	stored.TtlMs = uint64(view.TTL(item.Key).Milliseconds())
	return stored
}
