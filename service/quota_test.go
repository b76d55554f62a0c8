package service

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

func TestBeyondTheQuotaTheStoreCanShrinkButNotGrow(t *testing.T) {
	t.Parallel()
	directory, value := t.TempDir(), strings.Repeat("v", 1000)
	s := startSingleLeader(t, directory, Config{QuotaBytes: -1}, nil)
	for i := range 5 {
		serveHTTP(t, s, http.MethodPut, fmt.Sprint("/v1/keys/", i), value)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	s = startSingleLeader(t, directory, Config{QuotaBytes: 4500}, nil)
	for _, step := range []struct {
		method, key, value string
		status             int
	}{
		{http.MethodPut, "new", "", http.StatusInsufficientStorage},
		{http.MethodPut, "new?revision=0", "", http.StatusInsufficientStorage},
		{http.MethodPut, "0", value + "v", http.StatusInsufficientStorage},
		{http.MethodPut, "0", value, http.StatusOK},
		{http.MethodGet, "0", "", http.StatusOK},
		{http.MethodDelete, "0", "", http.StatusOK},
		{http.MethodPut, "new", value, http.StatusInsufficientStorage},
		{http.MethodPut, "new", "short", http.StatusOK},
	} {
		status, body := serveHTTP(t, s, step.method, "/v1/keys/"+step.key, step.value)
		if status != step.status || status != http.StatusOK && !strings.Contains(body, protocol.QuotaExceeded) {
			t.Errorf("%s %s with %d bytes: %d %s", step.method, step.key, len(step.value), status, body)
		}
	}
	if status, err := s.cluster.Status(t.Context(), nil); err != nil || status.GetQuotaBytes() != 4500 || status.GetStoredBytes() < 4000 || status.GetStoredBytes() > 4500 {
		t.Errorf("%v, %v", status, err)
	}
}

func TestTheDefaultQuotaIsTwoFifthsOfTheMemory(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(250_000_000))
	if got, want := quotaOf(0), int64(100_000_000); got != want {
		t.Errorf("got %d bytes, want %d", got, want)
	}
}

func TestAConfiguredQuotaAppliesAndANegativeOneIsNone(t *testing.T) {
	if configured, negative := quotaOf(5), quotaOf(-1); configured != 5 || negative != 0 {
		t.Errorf("got %d and %d", configured, negative)
	}
}

func TestTheMemoryIsTheLeastOfTheLimitsThatAreKnown(t *testing.T) {
	provider := func(limit uint64, err error) func() (uint64, error) {
		return func() (uint64, error) { return limit, err }
	}
	if got := leastMemory(100, provider(0, nil), provider(1, errors.ErrUnsupported), provider(50, nil), provider(70, nil)); got != 50 {
		t.Errorf("got %d", got)
	}
}

func TestOnlyALeaderRefusesAWriteThatWouldExceedTheQuota(t *testing.T) {
	const quota = 1000
	WithServices(t, 1, func(_ raft.ID, config *Config) { config.QuotaBytes = quota }, func(c *VirtualCluster) {
		c.Start()
		k := c.Services[1].cluster.keyValue
		putOf := func(key, value string) write { return putOperation{&api.PutRequest{Key: key, Value: []byte(value)}} }
		expect := func(what string, w write, bytes int, want string) {
			c.Helper()
			if got := reasonAndText(k.checkQuota(w, bytes)); !strings.HasPrefix(got, want) || (got == "") != (want == "") {
				c.Errorf("%s: got %q, want %q", what, got, want)
			}
		}
		expect("at a server that does not lead", putOf("new", ""), 2*quota, "")
		c.Bootstrap(7)
		k.write(c.Ctx, putOf("old", "value"))
		stored := int(k.machine.view().SnapshotBytes())
		free, exceeded := quota-stored, fmt.Sprintf("QUOTA_EXCEEDED: the store holds %d bytes, and its quota is 1000: ", stored)
		expect("up to the quota", putOf("new", ""), free, "")
		expect("beyond the quota", putOf("new", ""), free+1, exceeded)
		expect("a longer value", putOf("old", "longer"), free+1, exceeded)
		expect("an equally long value", putOf("old", "equal"), free+1, "")
		expect("a deletion", deleteOperation{&api.DeleteRequest{Key: "old"}}, free+1, "")
		k.pendingBytes.Add(1)
		expect("with a pending command", putOf("new", ""), free, "BUSY: with the commands that are pending")
		k.pendingBytes.Add(-1)
		c.Kill(1)
		expect("at a stopped server", putOf("new", ""), free+1, "STOPPED")
		k.quota = 0
		expect("without a quota", putOf("new", ""), 2*quota, "")
	})
}
