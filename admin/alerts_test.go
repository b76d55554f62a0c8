package admin_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	promclient "github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v4"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

// The tests in this file run servers through a scenario, and let promtool evaluate the alerts on their metrics. Disks
// and time are scaled down: a few seconds pass between two scrapes, and stand for scrapeInterval.
const (
	scrapeInterval = 5 * time.Minute
	diskBytes      = 100 * percent
	percent        = 256 << 10 // This is one percent of a disk.
)

// A scrapedCluster records the gauges of its servers.
type scrapedCluster struct {
	*memcluster.Cluster[*service.Service]
	writer  *client.Client
	elapsed time.Duration
	series  map[string]map[time.Duration]float64
}

// record runs a scenario in virtual time, and returns the cluster with what was scraped.
func record(t *testing.T, size int, scenario func(c *scrapedCluster)) *scrapedCluster {
	t.Helper()
	tool(t, "promtool")
	c := &scrapedCluster{series: map[string]map[time.Duration]float64{}}
	virtualtime.Test(t, func(t *testing.T) {
		c.Cluster = memcluster.New(t, size, func(_ raft.ID, clients net.Listener, own server.Config) (*service.Service, error) {
			own.Storage.SegmentBytes = 4 * percent
			own.CommandBytes = 2 * percent
			return service.New(&service.Config{Listener: clients, Server: own})
		})
		c.Ctx = t.Context()
		for id := range size {
			c.Disk(raft.ID(id + 1)).SetFree(diskBytes)
		}
		c.Start()
		c.Bootstrap(memcluster.ID)
		c.writer = c.NewClient()
		scenario(c)
	})
	return c
}

// scrapeFor scrapes all servers for a time, and calls step, unless it is nil, before each scrape.
func (c *scrapedCluster) scrapeFor(lasts time.Duration, step func()) {
	for end := c.elapsed + lasts; c.elapsed < end; c.elapsed += scrapeInterval {
		if step != nil {
			step()
		}
		time.Sleep(2 * time.Second)
		for id := range c.Services {
			c.scrape(id)
		}
	}
}

func (c *scrapedCluster) scrape(id raft.ID) {
	note := func(name, labels string, value float64) {
		name = fmt.Sprintf(`%s{job="cluster",instance="%d"%s}`, name, id, labels)
		if c.series[name] == nil {
			c.series[name] = map[time.Duration]float64{}
		}
		c.series[name][c.elapsed] = value
	}
	registry := promclient.NewRegistry()
	registry.MustRegister(admin.Collector(&admin.Config{Server: c.Services[id].Server(), StatusAt: c.Services[id].StatusAt}))
	families, err := registry.Gather()
	if err != nil {
		c.Fatal(err)
	}
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			var labels strings.Builder
			for _, label := range metric.GetLabel() {
				fmt.Fprintf(&labels, ",%s=%q", label.GetName(), label.GetValue())
			}
			if metric.GetGauge() != nil {
				note(family.GetName(), labels.String(), metric.GetGauge().GetValue())
			}
		}
	}
	// The collector would ask the operating system, which does not know the server's disk.
	note("driftless_disk_free_bytes", "", float64(c.freeBytes(id)))
	note("driftless_disk_size_bytes", "", diskBytes)
}

func (c *scrapedCluster) freeBytes(id raft.ID) uint64 {
	free, _ := c.Files(id).FreeBytes(memcluster.Directory)
	return free
}

// expectFiring checks that an alert has fired without a break between two times.
func (c *scrapedCluster) expectFiring(t *testing.T, name string, from, to time.Duration) {
	t.Helper()
	query := fmt.Sprintf(`max(count_over_time(ALERTS{alertname=%q,alertstate="firing"}[%.0fs]))`, name, (to - from + time.Second).Seconds())
	c.expectResult(t, query, to, []any{map[string]any{"labels": "{}", "value": int((to-from)/scrapeInterval) + 1}})
}

// expectSilent checks that no alert whose name matches a pattern has fired since a time.
func (c *scrapedCluster) expectSilent(t *testing.T, pattern string, from time.Duration) {
	t.Helper()
	last := c.elapsed - scrapeInterval
	query := fmt.Sprintf(`count_over_time(ALERTS{alertname=~%q,alertstate="firing"}[%.0fs])`, pattern, (last - from + time.Second).Seconds())
	c.expectResult(t, query, last, nil)
}

func (c *scrapedCluster) expectResult(t *testing.T, query string, at time.Duration, want []any) {
	t.Helper()
	var input []any
	for name, values := range c.series {
		var text strings.Builder
		for now := time.Duration(0); now < c.elapsed; now += scrapeInterval {
			if value, has := values[now]; has {
				fmt.Fprintf(&text, " %f", value)
			} else {
				text.WriteString(" stale")
			}
		}
		input = append(input, map[string]any{"series": name, "values": text.String()[1:]})
	}
	rules, err := filepath.Abs(observability + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	expectation := map[string]any{"expr": query, "eval_time": fmt.Sprintf("%.0fs", at.Seconds()), "exp_samples": want}
	text, err := yaml.Marshal(map[string]any{
		"rule_files": []string{rules}, "evaluation_interval": scrapeInterval.String(),
		"tests": []any{map[string]any{"interval": scrapeInterval.String(), "input_series": input, "promql_expr_test": []any{expectation}}},
	})
	file := filepath.Join(t.TempDir(), "test.yaml")
	if err = errors.Join(err, os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	if said, err := exec.CommandContext(t.Context(), tool(t, "promtool"), "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, said)
	}
}

// keepVoters lets the leader and so many members in all vote, and makes the other members learners.
func (c *scrapedCluster) keepVoters(count int) {
	leader := c.Leader()
	status := c.Status(leader)
	for i := range status.Members {
		m := &status.Members[i]
		m.Voter = m.ID == leader || count > 1
		if m.Voter && m.ID != leader {
			count--
		}
	}
	c.Until("the change has begun", func() bool { return c.Services[leader].Server().Change(c.Ctx, status.Configuration()) == nil })
	c.Until("the change is complete", func() bool { return c.Status(leader).Settled })
}

func TestAnAlertFiresWhileALearnerLeavesNoSpareVoter(t *testing.T) {
	slow.Test(t)
	for _, voters := range []int{1, 2} {
		c := record(t, 3, func(c *scrapedCluster) {
			c.keepVoters(voters)
			c.scrapeFor(2*time.Hour, nil)
			c.keepVoters(3)
			c.scrapeFor(time.Hour, nil)
		})
		c.expectFiring(t, "DriftlessLearnerNotPromoted", 15*time.Minute, 2*time.Hour-scrapeInterval)
		c.expectSilent(t, ".+", 2*time.Hour)
	}
}

func TestNoAlertBlamesALearnerWhosePromotionWouldNotHelpOrIsUnderWay(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct {
		members int
		voters  []int // These are the numbers of voters, ten minutes apart.
	}{
		"one voter and a learner":       {2, []int{1}},
		"two voters":                    {2, nil},
		"three voters and two learners": {5, []int{3}},
		"a third voter is being added":  {3, []int{2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			record(t, test.members, func(c *scrapedCluster) {
				for _, voters := range test.voters {
					c.keepVoters(voters)
					c.scrapeFor(10*time.Minute, nil)
				}
				c.scrapeFor(time.Hour, nil)
			}).expectSilent(t, ".+", 0)
		})
	}
}

func TestNoAlertBlamesALearnerDuringASlowRollingRestart(t *testing.T) {
	slow.Test(t)
	record(t, 4, func(c *scrapedCluster) {
		c.keepVoters(3)
		for id := raft.ID(1); id <= 4; id++ {
			c.Kill(id)
			c.scrapeFor(time.Hour, nil)
			c.Start(id)
			c.scrapeFor(10*time.Minute, nil)
		}
	}).expectSilent(t, "DriftlessLearnerNotPromoted", 0)
}

// put stores a value of a size. The errors of a full disk are ignored, because the tests watch the server's log.
func (c *scrapedCluster) put(key string, bytes int) {
	ctx, cancel := context.WithTimeout(c.Ctx, 5*time.Second)
	defer cancel()
	if _, err := c.writer.Put(ctx, key, make([]byte, bytes)); err != nil && !c.lacksSpace() {
		c.Fatal(err)
	}
}

// load stores so many percent of the disk.
func (c *scrapedCluster) load(prefix string, percents int) {
	for i := range percents {
		c.put(fmt.Sprint(prefix, i), percent)
	}
}

func (c *scrapedCluster) addOtherFiles(bytes int) {
	free := c.freeBytes(1)
	c.Disk(1).SetFree(free - min(free, uint64(bytes)))
}

func (c *scrapedCluster) lacksSpace() bool {
	return len(c.Logged(1).Lines("there is no space for a snapshot")) > 0
}

func TestAnAlertFiresLongBeforeASnapshotDoesNotFit(t *testing.T) {
	slow.Test(t)
	const scrapesPerDay = int(day / scrapeInterval)
	for name, test := range map[string]struct {
		stored, storedPerDay, others, othersPerDay int // These are in percent of the disk.
		warning                                    time.Duration
	}{
		"other files grow beside a large store": {stored: 22, others: 20, othersPerDay: 6, warning: 2 * day},
		"other files grow beside a small store": {stored: 1, others: 70, othersPerDay: 6, warning: 2 * day},
		"the store grows":                       {stored: 30, storedPerDay: 4, warning: 2 * day},
		"other files grow quickly":              {stored: 1, othersPerDay: 50, warning: 12 * time.Hour},
		"other files fill it in three hours":    {stored: 1, othersPerDay: 800, warning: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			c := record(t, 1, func(c *scrapedCluster) {
				c.load("key", test.stored)
				c.addOtherFiles(test.others * percent)
				for !c.lacksSpace() {
					c.scrapeFor(scrapeInterval, func() {
						c.put("key0", percent/2)
						c.put(fmt.Sprint(c.elapsed), test.storedPerDay*percent/scrapesPerDay)
						c.addOtherFiles(test.othersPerDay * percent / scrapesPerDay)
					})
				}
			})
			end := c.elapsed - scrapeInterval
			c.expectFiring(t, "DriftlessDiskFilling", end-test.warning, end)
		})
	}
}

func TestNoAlertFiresForADiskThatReceivesItsDataOnce(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct{ after, takes time.Duration }{
		"a new server gets a snapshot":    {0, scrapeInterval},
		"an import in a new cluster":      {10 * time.Minute, scrapeInterval},
		"a slow import in a new cluster":  {0, 50 * time.Minute},
		"a slow import in an old cluster": {8 * time.Hour, 50 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			record(t, 1, func(c *scrapedCluster) {
				c.scrapeFor(test.after+scrapeInterval, nil)
				c.scrapeFor(test.takes, func() { c.load(fmt.Sprint(c.elapsed), 20/int(test.takes/scrapeInterval)) })
				// The log now grows and is compacted again and again.
				c.scrapeFor(day, func() { c.put("key", percent) })
			}).expectSilent(t, "DriftlessDiskFilling", 0)
		})
	}
}
