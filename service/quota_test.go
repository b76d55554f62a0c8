package service

import (
	"errors"
	"fmt"
	"net/http"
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

func TestTheDefaultQuotaFollowsTheMemory(t *testing.T) {
	t.Parallel()
	if quota := new(quotaOf(0)).bytes(0); quota < 1<<20 || quota > 1<<45 {
		t.Errorf("the quota is %d bytes", quota)
	}
}

func TestTheDefaultQuotaIsWhereTheHeapWouldTakeThreeQuartersOfTheMemory(t *testing.T) {
	const memory = 1600
	for name, c := range map[string]struct{ liveHeap, stored, want int64 }{
		"an empty store":            {liveHeap: 50, want: 1150},
		"large values":              {liveHeap: 600, stored: 500, want: 1000},
		"small values":              {liveHeap: 600, stored: 200, want: 400},
		"short of memory":           {liveHeap: 1500, stored: 1000, want: 800},
		"grown since a measurement": {liveHeap: 100, stored: 500, want: 1200},
	} {
		if got := largestStore(memory, c.liveHeap, c.stored); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestBeyondItsGuaranteeTheDefaultQuotaRefusesOnlyIfMemoryIsShort(t *testing.T) {
	t.Parallel()
	for memory, want := range map[int64]string{1 << 40: "", 400: protocol.QuotaExceeded} {
		WithCluster(t, 1, nil, func(c *VirtualCluster) {
			k := clusterServerOf(c, 1).keyValue
			k.quota = quota{guaranteed: 100, memory: memory}
			expectOutcome(c, k.checkQuota(putOperation{&api.PutRequest{Key: "new"}}, 1000), want, "")
		})
	}
}

func TestAConfiguredQuotaAppliesAndANegativeOneIsNone(t *testing.T) {
	if configured, negative := new(quotaOf(5)).bytes(0), new(quotaOf(-1)).bytes(0); configured != 5 || negative != 0 {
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
		k.quota.guaranteed = 0
		expect("without a quota", putOf("new", ""), 2*quota, "")
	})
}
