package admin_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

const observability = "../deploy/observability/"

// An alert is one of the rules that come with driftless.
type alert struct {
	Alert       string
	Expr        string
	Annotations map[string]string
}

func alerts(t *testing.T) []alert {
	t.Helper()
	text, err := os.ReadFile(observability + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Groups []struct{ Rules []alert } }
	if err := yaml.Unmarshal(text, &file); err != nil || len(file.Groups) != 1 {
		t.Fatal(len(file.Groups), err)
	}
	return file.Groups[0].Rules
}

// dashboardQueries are the queries of the dashboard, by the titles of its panels.
func dashboardQueries(t *testing.T) map[string][]string {
	t.Helper()
	text, err := os.ReadFile(observability + "dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	queries := map[string][]string{}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			query := strings.NewReplacer("$__rate_interval", "10s", "$job", ".*", "$instance", ".*").Replace(target.Expr)
			queries[panel.Title] = append(queries[panel.Title], query)
		}
	}
	return queries
}

func TestEveryAlertHasItsRunbookAndItsCase(t *testing.T) {
	runbooks, err := os.ReadFile("../docs/recover/runbooks.md")
	if err != nil {
		t.Fatal(err)
	}
	cases, err := os.ReadFile(observability + "alerts_test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range alerts(t) {
		if !strings.HasSuffix(a.Annotations["runbook_url"], "/docs/recover/runbooks.md#"+strings.ToLower(a.Alert)) || !bytes.Contains(runbooks, []byte("\n## "+a.Alert+"\n")) {
			t.Errorf("%s has no section in docs/recover/runbooks.md, or does not lead there", a.Alert)
		}
		if !bytes.Contains(cases, []byte("alertname: "+a.Alert+"\n")) {
			t.Errorf("%s has no case in alerts_test.yaml", a.Alert)
		}
	}
}

func TestDashboardsAndAlertsAskForMetricsThatExist(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	queries := dashboardQueries(t)
	for _, a := range alerts(t) {
		queries[a.Alert] = []string{a.Expr}
	}
	names := regexp.MustCompile(`driftless_\w+`)
	for title, some := range queries {
		for _, name := range names.FindAllString(strings.Join(some, " "), -1) {
			if !bytes.Contains(page, []byte("`"+strings.TrimSuffix(name, "_bucket")+"`")) {
				t.Errorf("%s asks for %s, which there isn't", title, name)
			}
		}
	}
}

// tool is the path of a program, without which a test is skipped.
func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		const words = "%s is missing: run deploy/observability/install"
		if os.Getenv("CI") == "true" {
			t.Fatalf(words, name)
		}
		t.Skipf(words, name)
	}
	return path
}

func TestAlertsFireWhenTheyShouldAndOnlyThen(t *testing.T) {
	t.Parallel()
	said, err := exec.CommandContext(t.Context(), tool(t, "promtool"), "test", "rules", observability+"alerts_test.yaml").CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, said)
	}
}

// freeAddress returns an address that no process listens on.
func freeAddress(t *testing.T) string {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := free.Close(); err != nil {
		t.Fatal(err)
	}
	return free.Addr().String()
}

// optionalMetrics stand for those of servers with TLS and scheduled backups.
const optionalMetrics = `driftless_certificate_expiry_timestamp_seconds{use="peers"} 4e9
driftless_backup_last_success_timestamp_seconds 1e9
driftless_backup_interval_seconds 3600
driftless_backup_failures_total 0
`

// prometheus starts one that scrapes a cluster, and returns its address.
func prometheus(t *testing.T, c *cluster, more ...string) string {
	t.Helper()
	program, folder := tool(t, "prometheus"), t.TempDir()
	rules, err := filepath.Abs(observability + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	optional := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, optionalMetrics) }))
	t.Cleanup(optional.Close)
	targets := []string{optional.Listener.Addr().String()}
	for _, a := range c.admins {
		targets = append(targets, a.Address())
	}
	settings, err := yaml.Marshal(map[string]any{
		"global":         map[string]any{"scrape_interval": "1s", "scrape_timeout": "1s", "evaluation_interval": "1s"},
		"rule_files":     []string{rules},
		"scrape_configs": []any{map[string]any{"job_name": "cluster", "static_configs": []any{map[string]any{"targets": targets}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(folder, "prometheus.yaml")
	if err := os.WriteFile(file, settings, 0o600); err != nil {
		t.Fatal(err)
	}
	address := freeAddress(t)
	arguments := append(more, "--config.file="+file, "--storage.tsdb.path="+filepath.Join(folder, "data"), "--web.listen-address="+address)
	process := exec.CommandContext(t.Context(), program, arguments...)
	process.Stdout, process.Stderr = c.Output(), c.Output()
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = process.Process.Kill()
		_ = process.Wait() // it was killed
	})
	return address
}

// getJSON decodes a JSON response, or returns false if there is none yet.
func getJSON(t *testing.T, address string, into any) bool {
	t.Helper()
	defer http.DefaultClient.CloseIdleConnections() // or they count as leaked
	response, err := http.Get(address)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK && json.NewDecoder(response.Body).Decode(into) == nil
}

func TestEveryQueryHasAnAnswerInAPrometheusThatScrapesACluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for form, flags := range map[string][]string{"classic": nil, "native": {"--enable-feature=native-histograms"}} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, nil, 0)
			c.Leader()
			address := prometheus(t, c, flags...)
			answers := func(query string) int {
				if _, err := c.Put(t.Context(), "key", []byte("value")); err != nil {
					t.Fatal(err)
				}
				if _, _, err := c.Get(t.Context(), "key", client.Linearizable); err != nil {
					t.Fatal(err)
				}
				var found struct{ Data struct{ Result []any } }
				if !getJSON(t, fmt.Sprintf("http://%s/api/v1/query?query=%s", address, url.QueryEscape(query)), &found) {
					return 0
				}
				return len(found.Data.Result)
			}
			c.Until("histograms are "+form, func() bool {
				return answers("driftless_fsync_duration_seconds") == 3*len(flags) && answers("driftless_fsync_duration_seconds_count") == 3-3*len(flags)
			})
			for title, queries := range dashboardQueries(t) {
				for _, query := range queries {
					c.Until(title+" has data: "+query, func() bool { return answers("("+query+") > -Inf") > 0 }) // NaN is none
				}
			}
			for _, a := range alerts(t) {
				if strings.Contains(a.Expr, "histogram_quantile") {
					measured := a.Expr[:strings.LastIndex(a.Expr, ">")]
					c.Until(a.Alert+" measures each server", func() bool { return answers(measured+"> 0") == 3 })
				}
			}
			checkRulesAreHealthy(t, c, address)
		})
	}
}

func checkRulesAreHealthy(t *testing.T, c *cluster, address string) {
	t.Helper()
	type rule struct{ Name, Health, LastError string }
	var rules struct {
		Data struct{ Groups []struct{ Rules []rule } }
	}
	c.Until("all rules were evaluated", func() bool {
		return getJSON(t, "http://"+address+"/api/v1/rules", &rules) && len(rules.Data.Groups) == 1 &&
			!slices.ContainsFunc(rules.Data.Groups[0].Rules, func(r rule) bool { return r.Health == "unknown" })
	})
	for _, r := range rules.Data.Groups[0].Rules {
		if r.Health != "ok" {
			t.Errorf("%s: %s %s", r.Name, r.Health, r.LastError)
		}
	}
}
