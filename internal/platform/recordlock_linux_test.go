package platform_test

import (
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/platform"
)

func TestOnlyReadersShareALockAcrossMachines(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, writing := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
			path := filepath.Join(t.TempDir(), "file")
			if err := platform.LockAcrossMachines(open(t, path), writing[0]); err != nil {
				t.Fatal(err)
			}
			err := platform.LockAcrossMachines(open(t, path), writing[1])
			if want := !writing[0] && !writing[1]; (err == nil) != want {
				t.Errorf("writing %v: got %v, want shared = %t", writing, err, want)
			}
		}
	})
}
