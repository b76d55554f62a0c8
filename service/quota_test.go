package service

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestBeyondTheQuotaTheStoreCanShrinkButNotGrow(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("v", 1000)
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{QuotaBytes: -1}, nil)
		for i := range 5 {
			serveHTTP(c.T, s, http.MethodPut, fmt.Sprint("/v1/keys/", i), value)
		}
		if err := s.Close(c.Ctx); err != nil {
			c.Fatal(err)
		}
		s = startSingleLeader(c, Config{QuotaBytes: 4500}, nil)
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
			status, body := serveHTTP(c.T, s, step.method, "/v1/keys/"+step.key, step.value)
			if status != step.status || status != http.StatusOK && !strings.Contains(body, protocol.QuotaExceeded) {
				c.Errorf("%s %s with %d bytes: %d %s", step.method, step.key, len(step.value), status, body)
			}
		}
		if status, err := s.cluster.Status(c.Ctx, nil); err != nil || status.GetQuotaBytes() != 4500 || status.GetStoredBytes() < 4000 || status.GetStoredBytes() > 4500 {
			c.Errorf("%v, %v", status, err)
		}
	})
}

func TestTheDefaultQuotaIsTwoFifthsOfTheMemory(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(250_000_000))
	if got, want := quotaOf(0).bytesFor(0), int64(100_000_000); got != want {
		t.Errorf("got %d bytes, want %d", got, want)
	}
}

func TestAConfiguredQuotaAppliesAndANegativeOneIsNone(t *testing.T) {
	if configured, negative := quotaOf(5).bytesFor(1<<60), quotaOf(-1).bytesFor(1<<60); configured != 5 || negative != 0 {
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

func TestOnlySmallKeysThatExpireReachTheLimitOfTheHeapFirst(t *testing.T) {
	for name, row := range map[string]struct {
		change kv.Change
		want   bool
	}{
		"small keys":              {},
		"small keys that expire":  {kv.Change{TTL: time.Hour}, true},
		"larger keys that expire": {kv.Change{TTL: time.Hour, Value: make([]byte, 50)}, false},
	} {
		m := newStoreMachine(1, 2)
		h := &host{machine: m, quota: quota{backupBytes: 1000 * quotaPercent, heapBytes: 1000 * heapPercent}}
		for i := 0; m.storedBytes() < h.quotaBytes(); i++ {
			row.change.Key = fmt.Sprint(i)
			command, _ := kv.AppendTransaction([]byte{directCommand}, nil, []kv.Change{row.change})
			m.Apply(1, command)
		}
		if got := m.storedBytes() < h.quota.backupBytes; got != row.want {
			t.Errorf("%s, full at %d bytes: got %v, want %v", name, m.storedBytes(), got, row.want)
		}
	}
}
