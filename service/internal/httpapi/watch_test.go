package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/httpapi"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// recordLines starts a watch over HTTP, which runs until the test ends.
func recordLines(c *fixtures.Cluster, id raft.ID, query string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	go c.Services[id].Handler().ServeHTTP(w, httptest.NewRequestWithContext(c.Ctx, http.MethodGet, "/v1/watch?"+query, nil))
	synctest.Wait()
	return w
}

func TestAWatchOverHTTPHasALineForEachChangeAndOneForItsEnd(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithFourEvents, func(c *fixtures.Cluster) {
		fixtures.ChangeKeys(c, "xxxxa", []byte("old"))
		const (
			old     = `{"key":"a","value":"old","revision":5}` + "\n"
			deleted = `{"key":"a","revision":6,"deleted":true}` + "\n"
			stopped = `{"error":{"code":"Unavailable","reason":"STOPPED","message":"refused: the server has stopped","retryAfterMs":50}}` + "\n"
		)
		watches := map[*httptest.ResponseRecorder]string{
			recordLines(c, 1, "prefix=a&after=1"): old + deleted + stopped,
			recordLines(c, 1, "after="):           deleted + stopped,
			recordLines(c, 1, "progress"):         `{"revision":5,"progress":true}` + "\n" + deleted + stopped,
		}
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"GET /v1/watch?after=0", "", 410, `FORGOTTEN|"oldest":"1"`},
			{"GET /v1/watch?after=9", "", 410, "later than the store's"},
			{"GET /v1/watch?cluster=9", "", 410, "belongs to cluster 0000000000000009"},
			{"DELETE /v1/keys/a", "", 200, ""},
		})
		synctest.Wait()
		c.Kill(1)
		synctest.Wait()
		for w, want := range watches {
			if w.Code != http.StatusOK || w.Body.String() != want || !w.Flushed ||
				w.Header().Get("X-Accel-Buffering") != "no" || w.Header().Get("Retry-After") != "" {
				c.Errorf("got %d, %v and\n%swant\n%s", w.Code, w.Header(), w.Body, want)
			}
		}
	})
}

func TestAnExactWatchOverHTTPLeavesOutLongerKeys(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		w := recordLines(c, 1, "prefix=job/1&exact")
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"PUT /v1/keys/job/10", "x", 200, ""},
			{"PUT /v1/keys/job/1", "y", 200, ""},
		})
		synctest.Wait()
		if want := `{"key":"job/1","value":"y","revision":2}` + "\n"; w.Body.String() != want {
			c.Errorf("got %s, want %s", w.Body, want)
		}
	})
}

func TestAnExactListOverHTTPReadsAndThenWatchesAKeyThatIsOlderThanTheHistory(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithFourEvents, func(c *fixtures.Cluster) {
		fixtures.PutKeys(c.T, c.Services[1], "job/1", "job/10", "a", "b", "c", "d")
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{{"GET /v1/watch?prefix=job/1&exact&after=1", "", 410, "list the keys again"}})
		w := httptest.NewRecorder()
		go c.Services[1].Handler().ServeHTTP(w,
			httptest.NewRequestWithContext(c.Ctx, http.MethodGet, "/v1/list?prefix=job/1&exact&follow", nil))
		synctest.Wait()
		fixtures.PutKeys(c.T, c.Services[1], "job/10", "job/1")
		synctest.Wait()
		got := regexp.MustCompile(`.*"progress".*\n`).ReplaceAllString(w.Body.String(), "")
		if want := `{"key":"job/1","value":"","revision":1}` + "\n" + `{"key":"job/1","value":"","revision":8}` + "\n"; got != want {
			c.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestAnExactListDoesNotReadTheLongerKeys(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		const longerKeys = 2000
		fixtures.PutKeys(c.T, c.Services[1], "job")
		for i := range longerKeys {
			fixtures.PutKeys(c.T, c.Services[1], fmt.Sprint("job/", i))
		}
		list := func() { fixtures.ServeHTTP(c.T, c.Services[1], http.MethodGet, "/v1/list?prefix=job&exact", "") }
		if got := testing.AllocsPerRun(5, list); got >= longerKeys {
			c.Errorf("got %v allocations, want fewer than the %d longer keys", got, longerKeys)
		}
	})
}

func TestAWatchWhoseSwitchesAreFalseHasLongerKeysAndNoProgress(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		w := recordLines(c, 1, "prefix=job/1&exact=false&progress=0")
		fixtures.PutKeys(c.T, c.Services[1], "job/10")
		synctest.Wait()
		if want := `{"key":"job/10","value":"","revision":1}` + "\n"; w.Body.String() != want {
			c.Errorf("got %s, want %s", w.Body, want)
		}
	})
}

func TestAListWhoseFollowIsFalseEnds(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		expect.Duration(c, 0, func() {
			fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{{"GET /v1/list?follow=false", "", 200, "progress"}})
		})
	})
}

func TestAnExactWatchOverHTTPNeedsAKey(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{{"GET /v1/watch?exact", "", 400, "BAD_KEY"}})
	})
}

func TestAWatchOverHTTPWaitsForALeaderUntilItsTimeout(t *testing.T) {
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		c.Start()
		fixtures.RequestsOf(c.Services[1]).SetAwaitsVoters(true)
		ctx := fixtures.WithTimeout(c, 1010*time.Millisecond) // between two attempts
		refused := httptest.NewRecorder()
		c.Services[1].Handler().ServeHTTP(refused, httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/watch", nil))
		if !strings.Contains(refused.Body.String(), "NO_LEADER") || ctx.Err() == nil {
			c.Errorf("got %s; the context: %v", refused.Body, ctx.Err())
		}
		w := recordLines(c, 1, "progress")
		c.Bootstrap(memcluster.ID)
		if want := `{"revision":0,"progress":true}` + "\n"; w.Body.String() != want {
			c.Errorf("got %s", w.Body)
		}
	})
}

// An interruptedResponse calls a function when a header is set, keeps its deadline, and may fail to write.
type interruptedResponse struct {
	*httptest.ResponseRecorder
	onHeader func()
	writeErr error
	deadline time.Time
}

func (w *interruptedResponse) Header() http.Header {
	w.onHeader()
	return w.ResponseRecorder.Header()
}

func (w *interruptedResponse) Write(line []byte) (int, error) {
	if w.writeErr != nil {
		return 0, w.writeErr
	}
	return w.ResponseRecorder.Write(line)
}

func (w *interruptedResponse) SetWriteDeadline(at time.Time) error {
	w.deadline = at
	return nil
}

func TestAWatchOverHTTPHasBegunWhenItsHeadersAreSet(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		ctx, cancel := context.WithCancel(c.Ctx)
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/watch", nil)
		changed := &interruptedResponse{ResponseRecorder: httptest.NewRecorder(), onHeader: func() {
			fixtures.PutKeys(c.T, c.Services[1], "a")
		}}
		go fixtures.GatewayOf(c.Services[1]).Watch(ctx, changed, r, 0)
		synctest.Wait()
		if !strings.Contains(changed.Body.String(), `"revision":1`) {
			c.Errorf("the change is missing in %q", changed.Body)
		}
		left := &interruptedResponse{ResponseRecorder: httptest.NewRecorder(), onHeader: cancel}
		expect.Success(c, fixtures.GatewayOf(c.Services[1]).Watch(ctx, left, r, 0))
		if left.Body.Len() > 0 || time.Until(left.deadline) != port.CloseTimeout {
			c.Errorf("a client that has left gets %q until %v", left.Body, left.deadline)
		}
	})
}

func TestALineThatCantBeWrittenEndsTheWatch(t *testing.T) {
	w := &interruptedResponse{ResponseRecorder: httptest.NewRecorder(), writeErr: errors.New("broken")}
	for _, response := range []*api.WatchResponse{{}, {Events: []*api.Event{{}}}} {
		if err := httpapi.NewJSONLines(w).Send(response); !errors.Is(err, w.writeErr) {
			t.Errorf("%v: got %v", response, err)
		}
	}
}

func TestNoLineIsWrittenAfterAWatchHasEnded(t *testing.T) {
	w, sent := httptest.NewRecorder(), make(chan error)
	lines := httpapi.NewJSONLines(w)
	lines.Send(&api.WatchResponse{})
	go func() { sent <- lines.Send(&api.WatchResponse{}) }()
	ended := lines.End(nil)
	written := w.Body.String()
	<-sent
	if late := lines.Send(&api.WatchResponse{}); ended != nil || late == nil || w.Body.String() != written ||
		strings.Contains(written, "error") {
		t.Errorf("got %v and %v; %q became %q", ended, late, written, w.Body)
	}
}

// A client that has closed only its own half of the connection still reads the answer.
func TestACancelledWatchIsNotCalledAFaultOfTheServer(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		handler := c.Services[c.Leader()].Handler()
		ctx, cancel := context.WithCancel(c.Ctx)
		time.AfterFunc(time.Second, cancel)
		for _, when := range []string{"while it runs", "before it begins"} {
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/watch?after=0", nil))
			if got, want := w.Body.String(), `"reason":"CANCELLED"`; !strings.Contains(got, want) {
				c.Errorf("%s: got %s, want %s", when, got, want)
			}
		}
	})
}
