package protocol

import (
	"context"
	"time"
)

// A KeptTTL lets the command line learn from a write's own response that the key has kept its TTL. It travels in the
// context, because the results of the Go client's Put and CompareAndSwap have no room for it.
type KeptTTL struct {
	// Remaining is the time until the key expires, or 0 if it has no TTL or the server has not said.
	Remaining time.Duration
}

type keptTTLKey struct{}

// WithKeptTTL returns a context for one write, and the KeptTTL that this write will fill in.
func WithKeptTTL(ctx context.Context) (context.Context, *KeptTTL) {
	kept := &KeptTTL{}
	return context.WithValue(ctx, keptTTLKey{}, kept), kept
}

// KeptTTLOf returns the KeptTTL of a context, or nil.
func KeptTTLOf(ctx context.Context) *KeptTTL {
	kept, _ := ctx.Value(keptTTLKey{}).(*KeptTTL)
	return kept
}

// Set stores the remaining time from a response. It does nothing if k is nil.
func (k *KeptTTL) Set(remainingMs uint64) {
	if k != nil {
		k.Remaining = time.Duration(remainingMs) * time.Millisecond
	}
}
