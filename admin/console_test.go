package admin_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// A consoleView is the part of cluster.json that the tests check.
type consoleView struct {
	Server, Leader raft.ID
	Cluster, Role  string
	Term           raft.Term
	Commit, Last   raft.Index
	Members        []struct {
		ID    raft.ID
		Heard bool
		Lag   *raft.Index
	}
	Spare       *int
	Leaderships []struct {
		Leader raft.ID
		Term   raft.Term
		Why    string
	}
	Committed       uint64
	Commits, Fsyncs []struct {
		Ms    float64
		Count uint64
	}
	Recording bool
	Verdict   struct {
		Level, Summary string
		Stored, Quota  uint64
	}
	History []consolePeriod
}

type consolePeriod struct {
	Summary string
	Rate    float64
}

func (c *cluster) console(id raft.ID) consoleView {
	c.Helper()
	status, text := c.request(id, http.MethodGet, "/console/cluster.json", "")
	var view consoleView
	if err := json.Unmarshal([]byte(text), &view); status != http.StatusOK || err != nil {
		c.Fatalf("%d %v: %s", status, err, text)
	}
	return view
}

func TestTheConsoleGetsTheStateOfTheCluster(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	if _, err := c.Put(t.Context(), "key", []byte("value")); err != nil {
		t.Fatal(err)
	}
	var view consoleView
	c.Until("the leader sees two followers that lack nothing", func() bool {
		view = c.console(c.Leader())
		behind := 0
		for _, m := range view.Members {
			if !m.Heard || m.Lag != nil && *m.Lag > 0 {
				behind++
			}
		}
		return len(view.Members) == 3 && behind == 0 && view.Spare != nil && *view.Spare == 1 && view.Committed > 0
	})
	if view.Leader != view.Server || view.Role != "leader" || view.Cluster != fmt.Sprintf("%016x", 7) || view.Term == 0 || view.Last == 0 || len(view.Commits) == 0 || len(view.Fsyncs) == 0 || !view.Recording {
		t.Errorf("the leader says %+v", view)
	}
	if len(view.Leaderships) == 0 || view.Leaderships[0].Leader != view.Leader || view.Leaderships[0].Term != view.Term || view.Leaderships[0].Why == "" {
		t.Errorf("it says of leaders %+v", view.Leaderships)
	}
}

func TestTheConsoleSaysWhyThereIsAnotherLeader(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	before := c.Leader()
	for id := range c.Services {
		c.Until("each server knows the first leader", func() bool { return len(c.console(id).Leaderships) > 0 })
	}
	if err := c.Services[before].Close(t.Context()); err != nil { // it transfers leadership
		t.Fatal(err)
	}
	for id := range c.Services {
		if id == before {
			continue
		}
		c.Until("a server says why another leads", func() bool {
			known := c.console(id).Leaderships
			return len(known) > 1 && known[0].Leader != before &&
				(strings.HasSuffix(known[0].Why, "asked it to take over") || strings.HasPrefix(known[0].Why, "a majority no longer heard"))
		})
	}
}

func TestTheConsoleLoadsNothingFromElsewhereAndChangesNothing(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	response, err := http.Get("http://" + c.admins[1].Address() + "/console/")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if policy := response.Header.Get("Content-Security-Policy"); response.StatusCode != http.StatusOK || !strings.HasPrefix(policy, "default-src 'none'; script-src 'self';") {
		t.Errorf("%d with the policy %q", response.StatusCode, policy)
	}
	for _, path := range []string{"/console/", "/console/cluster.json", "/console/recording"} {
		if status, _ := c.request(1, http.MethodPost, path, ""); status != http.StatusMethodNotAllowed {
			t.Errorf("POST %s: %d", path, status)
		}
	}
}

func TestTheLatestStepsAreATrace(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	c.Leader()
	c.Until("steps were recorded", func() bool {
		status, text := c.request(1, http.MethodGet, "/console/recording", "")
		if status != http.StatusOK {
			return false
		}
		steps := 0
		if _, err := trace.ReadLines(strings.NewReader(text), func(e *trace.Event) bool {
			if e.Kind == trace.Step {
				steps++
			}
			return true
		}); err != nil {
			t.Fatal(err)
		}
		return steps > 0
	})
}
