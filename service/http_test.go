package service_test

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// curl sends a request as curl does, and returns the status and the body.
func curl(c *fixtures.Cluster, method, url, body string, headers ...string) (int, string) {
	c.Helper()
	return curlWith(c.T, c.HTTP(nil), method, url, body, headers...)
}

// curlWith is curl through a given client, which may use real sockets.
func curlWith(t *testing.T, through *http.Client, method, url, body string, headers ...string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := through.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, strings.TrimSpace(string(answer))
}

func TestAChangeInASessionIsMadeOnceOverHTTP(t *testing.T) {
	t.Parallel()
	adapt := func(_ raft.ID, config *service.Config) { config.Origins = []string{"https://app.example"} }
	fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
		at := "http://" + c.Services[c.Follower()].Address()
		if status, body := curl(c, "POST", at+"/v1/sessions", "", "Origin", "https://other.example"); status != http.StatusBadRequest {
			c.Errorf("the page of another origin: %d %s", status, body)
		}
		_, opened := curl(c, "POST", at+"/v1/sessions", "", "Origin", "https://app.example")
		key := at + "/v1/keys/a?session=" + strings.Trim(strings.TrimPrefix(opened, `{"session":`), "}")
		for _, step := range []struct{ method, query, want string }{
			{"PUT", "&sequence=1", `"revision":1}`},
			{"PUT", "&sequence=2&revision=1", `"revision":2}`},
			{"DELETE", "&sequence=3", `"revision":3,"found":true}`},
			{"PUT", "&sequence=2", "SESSION_OVERTAKEN"},
			{"PUT", "", "both must be numbers"},
		} {
			for range 2 {
				if status, body := curl(c, step.method, key+step.query, ""); !strings.Contains(body, step.want) {
					c.Errorf("%s %s: %d %s, want %s", step.method, step.query, status, body, step.want)
				}
			}
		}
	})
}

// Sessions of both clusters are opened at the same indexes of their logs, and each sends its first command.
func TestASessionOfAReplacedClusterGetsNoAnswerOfAnotherSessionOverHTTP(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		open := func() string {
			status, opened := curl(c, "POST", "http://"+c.Services[c.Leader()].Address()+"/v1/sessions", "")
			if status != http.StatusOK {
				c.Fatalf("%d %s", status, opened)
			}
			return strings.Trim(strings.TrimPrefix(opened, `{"session":`), "}")
		}
		put := func(key, session string) (int, string) {
			return curl(c, "PUT", "http://"+c.Services[c.Follower()].Address()+"/v1/keys/"+key+"?sequence=1&session="+session, "")
		}
		var old []string
		for range 8 { // the number of entries before the first session varies
			old = append(old, open())
		}
		c.Replace(8)
		for range 8 {
			if status, body := put("fresh", open()); status != http.StatusOK {
				c.Fatalf("a new session: %d %s", status, body)
			}
		}
		for _, session := range old {
			if status, body := put("old", session); !strings.Contains(body, "SESSION_ENDED") {
				c.Errorf("session %s of the replaced cluster: %d %s", session, status, body)
			}
		}
	})
}

func TestAStaleReadWithoutALeaderCountsTheEntriesThatItCantShow(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		last := c.Follower()
		key := "http://" + c.Services[last].Address() + "/v1/keys/name"
		curl(c, "PUT", key, "Ada")
		c.Until("the follower has the key", func() bool { _, got := curl(c, "GET", key+"?stale", ""); return strings.Contains(got, "Ada") })
		if _, err := api.NewClusterClient(c.Dial(last)).Snapshot(c.Ctx, &api.SnapshotRequest{}); err != nil {
			c.Fatal(err)
		}
		curl(c, "PUT", key, "Grace")
		c.Until("the follower has stored it", func() bool { return c.Status(last).Durable == c.Status(c.Leader()).Last })
		for id := range raft.ID(3) {
			c.Kill(id + 1)
		}
		c.Restart(last) // it does not know what is committed after its snapshot
		key = "http://" + c.Services[last].Address() + "/v1/keys/name"
		if _, got := curl(c, "GET", key+"?stale", ""); !strings.Contains(got, `"value":"Ada"`) || !strings.Contains(got, `"unapplied":`) {
			c.Errorf("the key is %s", got)
		}
		if _, got := curl(c, "GET", key+"x?stale", ""); !strings.Contains(got, "are not applied") {
			c.Errorf("a key that is not there: %s", got)
		}
	})
}

func TestCurlWatchesInLines(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		at := "http://" + c.Services[c.Follower()].Address()
		for _, value := range []string{"Ada", "Grace"} {
			if status, answer := curl(c, "PUT", at+"/v1/keys/name", value); status != 200 {
				c.Fatal(answer)
			}
		}
		ctx, cancel := context.WithCancel(c.Ctx)
		defer cancel()
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, at+"/v1/watch?prefix=na&after=0", nil)
		response, err := c.HTTP(nil).Do(request)
		if err != nil {
			c.Fatal(err)
		}
		defer response.Body.Close()
		lines := bufio.NewScanner(response.Body)
		for _, want := range []string{
			`{"key":"name","value":"Ada","revision":1}`, `{"key":"name","value":"Grace","revision":2}`, `{"key":"name","revision":3,"deleted":true}`,
		} {
			if !lines.Scan() || lines.Text() != want {
				c.Fatalf("%s, %v; want %s", lines.Text(), lines.Err(), want)
			}
			if strings.Contains(want, "Grace") {
				curl(c, "DELETE", at+"/v1/keys/name", "")
			}
		}
		if status, answer := curl(c, "GET", at+"/v1/watch?after=never", ""); status != 400 {
			c.Errorf("a watch from nowhere: %d %s", status, answer)
		}
		request, _ = http.NewRequestWithContext(ctx, http.MethodGet, at+"/v1/watch?after=", nil)
		fromNow, err := c.HTTP(nil).Do(request)
		if err != nil {
			c.Fatal(err)
		}
		defer fromNow.Body.Close()
		curl(c, "PUT", at+"/v1/keys/name", "Edsger")
		if line, err := bufio.NewReader(fromNow.Body).ReadString('\n'); !strings.Contains(line, `"revision":4`) {
			c.Errorf("a watch with an empty revision: %s, %v", line, err)
		}
	})
}

func TestCurlWaitsForTheNextLeaderWhenTheOldOneHasStopped(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		at := "http://" + c.Services[follower].Address() + "/v1/keys/name"
		if status, answer := curl(c, "PUT", at, "Ada"); status != 200 {
			c.Fatal(answer)
		}
		ended, cancel := context.WithCancel(c.Ctx)
		cancel()
		if err := c.Services[leader].Server().Close(ended); err != nil { // as when its disk has failed: the service still answers
			c.Fatal(err)
		}
		if status, answer := curl(c, "PUT", at, "Grace"); status != 200 {
			c.Errorf("%d %s", status, answer)
		}
	})
}
