package admin

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/internal/ops/backups"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

var update = flag.Bool("update", false, "write the table of docs/reference/metrics.md")

const (
	metricsPage = "../docs/reference/metrics.md"
	tableBegins = "<!-- the table is written by `go test ./admin -run Metrics -update` -->\n"
)

// table is the page's, of all metrics of this project's own.
func table(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	text.WriteString("\n| metric | kind | label | meaning |\n|---|---|---|---|\n")
	line := func(name, kind, label, help string) {
		if label != "" {
			label = "`" + label + "`"
		}
		fmt.Fprintf(&text, "| `%s` | %s | %s | %s |\n", name, kind, label, help)
	}
	line("driftless_running", "gauge", "", runningHelp)
	line("driftless_build_info", "gauge", "version`, `core`, `go", buildHelp)
	for _, m := range metrics {
		kind := "gauge"
		switch {
		case m.durations != nil:
			kind = "histogram"
		case m.counter:
			kind = "counter"
		}
		line(m.name, kind, m.label, m.help)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(&backups.Schedule{})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		line(family.GetName(), strings.ToLower(family.GetType().String()), "", family.GetHelp())
	}
	return text.String()
}

func TestThePageOfMetricsHoldsThemAll(t *testing.T) {
	page, err := os.ReadFile(metricsPage)
	if err != nil {
		t.Fatal(err)
	}
	text, held, found := strings.Cut(string(page), tableBegins)
	if !found {
		t.Fatalf("%s has no line %s", metricsPage, tableBegins)
	}
	if *update {
		if err := os.WriteFile(metricsPage, []byte(text+tableBegins+table(t)), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if held != table(t) {
		t.Errorf("%s is stale: run `go test ./admin -run Metrics -update`", metricsPage)
	}
}

func TestMetricsAreNamedByPrometheusConventions(t *testing.T) {
	suffixes := map[string]string{"s": "_seconds", "B": "_bytes"}
	for _, m := range metrics {
		name, total := strings.CutSuffix(m.name, "_total")
		if total != m.counter {
			t.Errorf("%s counts: %v", m.name, m.counter)
		}
		if !strings.HasSuffix(name, suffixes[m.unit]) {
			t.Errorf("%s is in %s", m.name, m.unit)
		}
	}
}

func TestALeaderReportsItsOwnCountOfSpareVotersUntilTheClusterIsObserved(t *testing.T) {
	r := &scrape{Metrics: new(server.Metrics), observer: new(clusterObserver)}
	r.Role, r.SpareVoters = raft.Leader, 2
	if got := exposedSpareVoters(r); got != 2 {
		t.Errorf("got %v spare voters, want 2", got)
	}
}

func exposedSpareVoters(r *scrape) (count float64) {
	for _, m := range metrics {
		if m.name == "driftless_spare_voters" {
			m.read(r, func(value float64, _ ...string) { count = value })
		}
	}
	return count
}
