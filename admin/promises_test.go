package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/surface"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

func TestMetricsKeepTheirPromises(t *testing.T) {
	p := surface.Promises{}
	for row := range strings.Lines(table(t)) {
		if cells := strings.Split(row, " | "); strings.HasPrefix(row, "| `") {
			by := ""
			if cells[2] != "" {
				by = " by " + strings.ReplaceAll(cells[2], "`", "")
			}
			p.Add(strings.Trim(cells[0], "|` "), cells[1]+by)
		}
	}
	leading := &scrape{&server.Metrics{Status: server.Status{Role: raft.Leader}}, &Config{}, new(clusterObserver), nil, nil, 0, nil}
	for _, m := range metrics {
		value := func(labels ...string) {
			if len(labels) > 0 {
				p.Add(fmt.Sprintf("%s{%s=%q}", m.name, strings.Split(m.label, ",")[0], labels[0]), "")
			}
		}
		if m.durations != nil {
			m.durations(leading, func(_ *server.Durations, labels ...string) { value(labels...) })
		} else {
			m.read(leading, func(_ float64, labels ...string) { value(labels...) })
		}
	}
	p.Check(t, "metrics", *update)
}
