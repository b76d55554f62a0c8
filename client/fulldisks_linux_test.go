package client_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// smallDisk mounts a small disk for a server.
func smallDisk(t *testing.T) string {
	t.Helper()
	directory := t.TempDir()
	if err := syscall.Mount("tmpfs", directory, "tmpfs", 0, "size=24m"); err != nil {
		if !errors.Is(err, syscall.EPERM) {
			t.Fatalf("a small disk can't be mounted: %v", err)
		}
		t.Skip("this test mounts small disks: run it as root")
	}
	t.Cleanup(func() { _ = syscall.Unmount(directory, syscall.MNT_DETACH) })
	return directory
}

func TestAChangeFailsWithoutADeadlineWhenAllDisksAreFull(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	disks := map[raft.ID]string{1: smallDisk(t), 2: smallDisk(t), 3: smallDisk(t)}
	cluster := servicetest.StartCluster(t, nil, func(id raft.ID, c *service.Config) {
		c.Server.Directory, c.Server.JournalBytes = filepath.Join(disks[id], "store"), -1
	})
	c := newClient(t, &client.Config{Servers: []string{cluster.Services[1].Address(), cluster.Services[2].Address()}})
	if _, err := c.Put(t.Context(), "first", []byte("1")); err != nil {
		t.Fatal(err)
	}
	for _, disk := range disks {
		filler, err := os.Create(filepath.Join(disk, "filler"))
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(filler, io.LimitReader(zeros{}, 1<<30))
		if filler.Close(); !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
	large := make([]byte, 1<<19)
	var err error
	for count := 0; err == nil; count++ {
		if _, err = c.Put(t.Context(), "large", large); count > 100 {
			t.Fatal("the disks never got full")
		}
	}
	if refused, is := errors.AsType[*client.Error](err); !is || refused.Reason != "LOG_FULL" {
		t.Errorf("a change was answered with %v", err)
	}
	for id, s := range cluster.Services {
		var status int
		var body string
		// Full servers hand the leadership on, which can cost a forwarded request its answer.
		cluster.Until("a request over HTTP has a known outcome", func() bool {
			status, body = putOverHTTP(t, "http://"+s.Address()+"/v1/keys/large", large)
			return !strings.Contains(body, "OUTCOME_UNKNOWN")
		})
		if status != http.StatusInsufficientStorage || !strings.Contains(body, "LOG_FULL") {
			t.Errorf("server %d: got %d and %s, want 507 and LOG_FULL", id, status, body)
		}
	}
	if item, found, err := c.Get(t.Context(), "first", client.Linearizable); err != nil || !found || string(item.Value) != "1" {
		t.Errorf("a read on full disks: %v, %v, %v", item, found, err)
	}
	for _, disk := range disks {
		if err := os.Remove(filepath.Join(disk, "filler")); err != nil {
			t.Fatal(err)
		}
	}
	cluster.Until("changes are made again", func() bool {
		_, err := c.Put(t.Context(), "large", large)
		return err == nil
	})
}

func putOverHTTP(t *testing.T, url string, value []byte) (status int, body string) {
	t.Helper()
	put, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, bytes.NewReader(value))
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(put)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text)
}

// zeros is an endless reader.
type zeros struct{}

func (zeros) Read(into []byte) (int, error) {
	clear(into)
	return len(into), nil
}
