//go:build !wasip1

package sim

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/wasi"
)

func TestWebAssemblyProducesTheSameHash(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("computing the expected hash takes a while: go test without -short")
	}
	output, err := wasi.Test(t, "TestThisPlatformProducesTheExpectedHash", map[string]string{hashVariable: comparedHash(t)})
	if err != nil || !strings.Contains(output, "--- PASS: TestThisPlatform") {
		t.Errorf("WebAssembly: %v\n%s", err, output)
	}
}
