package client_test

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// Whether a put that was cut off has taken effect is unknown. If it has, the store holds the value that was given, and not
// what the caller has written into the buffer since. The race detector sees every use of the buffer, too.
// It needs real time, because in virtual time no deadline passes while a request is being encoded.
func TestACallersBufferIsNotReadAfterThePutHasReturned(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := servicetest.StartCluster(t, nil, nil)
	store := newClient(t, &client.Config{Servers: []string{c.Services[c.Leader()].Address()}})
	const callers, puts, length = 16, 100, 60_000
	given, written := bytes.Repeat([]byte{1}, length), bytes.Repeat([]byte{2}, length)
	var tasks sync.WaitGroup
	for caller := range callers {
		tasks.Go(func() {
			key, buffer := string(rune('a'+caller)), make([]byte, length)
			for put := range puts {
				copy(buffer, given)
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(put)*100*time.Microsecond)
				_, err := store.Put(ctx, key, buffer)
				cancel()
				copy(buffer, written)
				if err == nil {
					continue
				}
				item, found, err := store.Get(t.Context(), key, client.Linearizable)
				if err != nil || found && !bytes.Equal(item.Value, given) {
					t.Errorf("put %d: the store holds what was never put (%v)", put, err)
					return
				}
			}
		})
	}
	tasks.Wait()
}
