package admin_test

import (
	"archive/tar"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	metrics "github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

func TestWhatAServerExposesIsWhatThePageOfMetricsSays(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	if _, err := c.Put(t.Context(), "key", []byte("value")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.Get(t.Context(), "key", client.Linearizable); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	documented := map[string]string{}
	for _, line := range regexp.MustCompile("(?m)^\\| `(driftless_\\w+)` \\| (\\w+) ").FindAllStringSubmatch(string(page), -1) {
		documented[line[1]] = line[2]
	}
	_, exposed := c.request(c.Leader(), http.MethodGet, "/metrics", "")
	seen := map[string]bool{}
	for _, line := range regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`).FindAllStringSubmatch(exposed, -1) {
		if strings.HasPrefix(line[1], "driftless_") && documented[line[1]] != line[2] {
			t.Errorf("%s is a %s, which the page doesn't say", line[1], line[2])
		}
		seen[line[1]] = true
	}
	for name := range documented {
		if !seen[name] && !strings.HasPrefix(name, "driftless_backup_") && name != "driftless_clock_drift_ratio" && name != "driftless_certificate_expiry_timestamp_seconds" {
			t.Errorf("%s is on the page, and no leader exposes it", name)
		}
	}
	for _, want := range []string{
		`driftless_commands_total{outcome="committed"} `, `driftless_role{role="leader"} 1`, `driftless_commit_duration_seconds_bucket{le="32"} `,
		`core="` + raft.Fingerprint + `"`, `driftless_read_duration_seconds_count{mode="linearizable"} `, "go_goroutines ",
	} {
		if !strings.Contains(exposed, want) {
			t.Errorf("a leader does not expose %s", want)
		}
	}
	if series := strings.Count(exposed, "\ndriftless_"); series > 300 {
		t.Errorf("a leader exposes %d series", series)
	}
}

func TestAServerIsReadyOnceItHasALeaderAndLivesWithoutOne(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := startCluster(t, nil, 0)
	for id := range c.admins {
		c.Until("the server is ready", func() bool { status, _ := c.request(id, http.MethodGet, "/readyz", ""); return status == http.StatusOK })
	}
	left := c.Leader()
	for id, s := range c.Services {
		if id != left {
			if err := s.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			if status, _ := c.request(id, http.MethodGet, "/livez", ""); status != http.StatusServiceUnavailable {
				t.Errorf("a server that has ended is said to live: %d", status)
			}
			if _, exposed := c.request(id, http.MethodGet, "/metrics", ""); !strings.Contains(exposed, "\ndriftless_running 0\n") {
				t.Error("a server that has ended is said to run")
			}
		}
	}
	c.Until("a server without a majority is not ready", func() bool {
		status, _ := c.request(left, http.MethodGet, "/readyz", "")
		return status == http.StatusServiceUnavailable
	})
	for _, path := range []string{"/livez", "/startupz"} {
		if status, answer := c.request(left, http.MethodGet, path, ""); status != http.StatusOK {
			t.Errorf("%s without a majority: %d %s", path, status, answer)
		}
	}
}

func TestTheLevelOfALogChangesWhileItIsWritten(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	if status, answer := c.request(1, http.MethodPut, "/log/level", "debug"); status != http.StatusOK || answer != "debug\n" || c.level.Level() != slog.LevelDebug {
		t.Errorf("got %d %q, and the level %v", status, answer, c.level.Level())
	}
	if status, _ := c.request(1, http.MethodPut, "/log/level", "shout"); status != http.StatusBadRequest || c.level.Level() != slog.LevelDebug {
		t.Errorf("got %d, and the level %v", status, c.level.Level())
	}
}

func TestTheAdminPortCannotMakeTheLogQuieterThanItsSetting(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	for _, step := range []struct {
		put    string
		status int
		level  slog.Level
	}{
		{"error", http.StatusForbidden, slog.LevelInfo},
		{"debug", http.StatusOK, slog.LevelDebug},
		{"info+1", http.StatusForbidden, slog.LevelDebug},
		{"info", http.StatusOK, slog.LevelInfo},
	} {
		status, answer := c.request(1, http.MethodPut, "/log/level", step.put)
		if status != step.status || c.level.Level() != step.level {
			t.Errorf("got %d %q and the level %v, want %+v", status, answer, c.level.Level(), step)
		}
	}
}

func TestTheFlightRecorderIsSavedAsJournalsThatReplay(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	c.Leader()
	files := 0
	c.Until("something was recorded", func() bool {
		_, archive := c.request(1, http.MethodGet, "/debug/flight-recorder", "")
		reader := tar.NewReader(strings.NewReader(archive))
		for {
			_, err := reader.Next()
			if errors.Is(err, io.EOF) {
				return files > 0
			}
			if err != nil {
				t.Fatal(err)
			}
			replayed, err := trace.ReplayJournal(reader, nil)
			if replayed == nil || replayed.Inputs == 0 {
				return false // nothing is in it yet
			}
			if different, is := errors.AsType[*trace.DifferenceError](err); is {
				t.Error(different)
			}
			files++
		}
	})
}

func TestAnUnknownPathIsAnsweredWithTheKnownOnes(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		if status, answer := c.request(1, method, "/health", ""); status != http.StatusNotFound || !strings.Contains(answer, "/readyz") {
			t.Errorf("%s: %d %s", method, status, answer)
		}
	}
}

func TestProfilesAreServedHereOnly(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	if status, _ := c.request(1, http.MethodGet, "/debug/pprof/goroutine?debug=1", ""); status != http.StatusOK {
		t.Errorf("got %d", status)
	}
	response, err := http.Get("http://" + c.Services[1].Address() + "/debug/pprof/")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusNotFound {
		t.Errorf("clients get %d", response.StatusCode)
	}
}

func TestAForeignHostNameIsRefused(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	for host, want := range map[string]int{"site.example": http.StatusForbidden, "localhost:7500": http.StatusOK, "proxy.example:443": http.StatusOK} {
		for _, path := range []string{"/metrics", "/console/", "/debug/pprof/cmdline"} {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.admins[1].Address()+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			request.Host = host
			if status, _ := c.do(request); status != want {
				t.Errorf("%s of %s: %d", path, host, status)
			}
		}
	}
	if a, err := admin.New(&admin.Config{Server: c.Services[1].Server(), Hosts: []string{"https://proxy.example"}}); err == nil {
		t.Errorf("a URL is accepted as a host: %v", a.Close(t.Context()))
	}
}

func TestAPortOnAllInterfacesAcceptsOnlyTheNamesOfItsServer(t *testing.T) {
	t.Parallel()
	c := servicetest.Open(t, map[raft.ID]string{1: t.TempDir()}, nil, func(_ raft.ID, config *service.Config) {
		config.Server.ClientAddress = "one.example:7400"
	})
	a, err := admin.New(&admin.Config{Server: c.Services[1].Server(), Address: ":0"})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close(t.Context())
	_, port, _ := net.SplitHostPort(a.Address())
	for host, want := range map[string]int{"site.example": http.StatusForbidden, "one.example:7500": http.StatusOK} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1:"+port+"/metrics", nil)
		request.Host = host
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if sniffing := response.Header.Get("X-Content-Type-Options"); response.StatusCode != want || sniffing != "nosniff" {
			t.Errorf("%s: got %d and %q, want %d and nosniff", host, response.StatusCode, sniffing, want)
		}
	}
}

func TestHeadIsServedAndAWrongMethodNamesTheRightOnes(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	for path, allowed := range map[string]string{
		"/": "GET, HEAD", "/livez": "GET, HEAD", "/metrics": "GET, HEAD", "/console/": "GET, HEAD", "/console/cluster.json": "GET, HEAD", "/log/level": "GET, HEAD, PUT",
	} {
		if status, _ := c.request(1, http.MethodHead, path, ""); status != http.StatusOK {
			t.Errorf("HEAD %s: %d", path, status)
		}
		response, err := http.Post("http://"+c.admins[1].Address()+path, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusMethodNotAllowed || response.Header.Get("Allow") != allowed {
			t.Errorf("POST %s: %d, and %q are allowed", path, response.StatusCode, response.Header.Get("Allow"))
		}
	}
}

func TestFurtherMetricsAreServedUnlessTheirNamesAreTaken(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	config := &admin.Config{Server: c.Services[1].Server(), Collectors: []metrics.Collector{metrics.NewGauge(metrics.GaugeOpts{Name: "jobs"})}}
	c.admins[1] = startAdmin(t, config)
	if _, exposed := c.request(1, http.MethodGet, "/metrics", ""); !strings.Contains(exposed, "\njobs 0\n") {
		t.Error("the metric is missing")
	}
	config.Collectors = []metrics.Collector{metrics.NewGauge(metrics.GaugeOpts{Name: "driftless_term"})}
	if a, err := admin.New(config); err == nil {
		t.Errorf("a name is used twice: %v", a.Close(t.Context()))
	}
}
