package admin_test

import (
	"path/filepath"
	"slices"
	"testing"

	promclient "github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
)

// The manual says that the standard alerts work without changes, and DriftlessDiskFilling needs this metric.
func TestFreeDiskSpaceIsThatOfTheServersDirectoryUnlessAnotherIsSet(t *testing.T) {
	s, err := server.New(&server.Config{Directory: t.TempDir(), Storage: wal.Options{SegmentBytes: 2 << 20}}, kv.New(1))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close(t.Context()) }()
	for directory, want := range map[string]bool{"": true, t.TempDir(): true, filepath.Join(t.TempDir(), "missing"): false} {
		registry := promclient.NewRegistry()
		registry.MustRegister(admin.Collector(&admin.Config{Server: s, Directory: directory}))
		families, err := registry.Gather()
		got := slices.ContainsFunc(families, func(f *dto.MetricFamily) bool { return f.GetName() == "driftless_disk_free_bytes" })
		if err != nil || got != want {
			t.Errorf("with the Directory %q: got the metric: %t (%v), want %t", directory, got, err, want)
		}
	}
}
