package service_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/typed"
)

// A Tally counts its commands. Commands and questions say how much padding the result has.
type Tally struct {
	Count   int
	Padding string
}

func (t *Tally) Apply(padding int) (Tally, error) {
	t.Count++
	return t.Query(padding)
}

func (t *Tally) Query(padding int) (Tally, error) {
	return Tally{t.Count, strings.Repeat("x", padding)}, nil
}

func withTally(_ raft.ID, config *service.Config) { config.Machine = typed.New(&Tally{}) }

func TestACustomMachinesCommandsAreAppliedOnceThoughLeadersAreKilled(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const callers, commands = 8, 60
	fixtures.WithCluster(t, 3, withTally, func(c *fixtures.Cluster) {
		ctx, from := c.Ctx, c.NewClient()
		counts := make(chan int)
		var tasks sync.WaitGroup
		for range callers {
			tasks.Go(func() {
				for range commands {
					tally, err := typed.Apply[Tally](ctx, from, 0)
					if err != nil {
						c.Error(err)
					}
					counts <- tally.Count
				}
			})
		}
		seen := map[int]bool{}
		for n := 1; n <= callers*commands; n++ {
			seen[<-counts] = true
			if n%200 == 0 {
				c.Restart(c.Leader())
			}
		}
		tasks.Wait()
		for _, freshness := range []client.Freshness{client.Linearizable, client.Lease, client.Stale(time.Millisecond)} {
			c.Until("all commands are read", func() bool {
				tally, err := typed.Query[Tally](ctx, from, 0, freshness)
				if err != nil || tally.Count > callers*commands || len(seen) != callers*commands {
					c.Fatalf("%+v, %v, and %d different responses to %d commands", tally, err, len(seen), callers*commands)
				}
				return tally.Count == callers*commands
			})
		}
	})
}

func TestMoreQueriesThanAPipelineRunsAtATimeAreAllAnswered(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, withTally, func(c *fixtures.Cluster) {
		ctx, from := c.Ctx, c.NewClient()
		var tasks sync.WaitGroup
		for padding := range 500 {
			tasks.Go(func() {
				if tally, err := typed.Query[Tally](ctx, from, padding, client.Linearizable); err != nil || len(tally.Padding) != padding {
					c.Errorf("a question for %d bytes was answered with %d, %v", padding, len(tally.Padding), err)
				}
			})
		}
		tasks.Wait()
	})
}

func TestACustomMachinesStateAndSessionsAreRestoredFromASnapshot(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	fixtures.WithCluster(t, 3, withTally, func(c *fixtures.Cluster) {
		at := "http://" + c.Services[c.Follower()].Address()
		_, opened := curl(c, "POST", at+"/v1/sessions", "")
		apply := at + "/v1/apply?sequence=5&session=" + strings.Trim(strings.TrimPrefix(opened, `{"session":`), "}")
		const want = `{"result":{"Count":1,"Padding":"xx"}}`
		if status, got := curl(c, "POST", apply, "2"); got != want {
			c.Fatalf("%d %s, want %s", status, got, want)
		}
		for id, s := range c.Services {
			curl(c, "POST", "http://"+s.Address()+"/v1/query", "0") // it has applied the command then
			if _, err := s.Cluster().Snapshot(c.Ctx, &api.SnapshotRequest{}); err != nil {
				c.Fatal(err)
			}
			c.Restart(id)
			if err := c.Services[id].Ready(c.Ctx); err != nil {
				c.Fatal(err)
			}
		}
		own := &httptest.Server{
			Listener: c.Network.Listen(memhosts.Address(9)),
			Config:   &http.Server{Handler: c.Services[c.Follower()].Handler()},
		}
		own.Start()
		defer own.Close()
		for _, url := range []string{apply, own.URL + "/v1/query", own.URL + "/v1/query?stale"} {
			if status, got := curl(c, "POST", url, "2"); got != want {
				c.Errorf("%s: %d %s, want %s", url, status, got, want)
			}
		}
	})
}

func reasonFor(err error) string {
	if failure, is := errors.AsType[*client.Error](err); is {
		return failure.Reason
	}
	return fmt.Sprint(err)
}

func TestLongCommandsAndResultsAreRefusedByTheirCause(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	fixtures.WithCluster(t, 3, withTally, func(c *fixtures.Cluster) {
		ctx, from := c.Ctx, c.NewClient()
		if _, err := typed.Apply[Tally](ctx, from, 8<<10); !errors.Is(err, client.ErrResponseTooLong) {
			c.Errorf("a long response: %v", err)
		}
		if status, body := curl(c, "POST", "http://"+memhosts.Address(1)+"/v1/apply", "9000"); !strings.Contains(body, "RESPONSE_TOO_LONG") {
			c.Errorf("a long response without a session: %d %.100s", status, body)
		}
		if _, err := typed.Query[Tally](ctx, from, 1<<20, client.Linearizable); reasonFor(err) != "RESPONSE_TOO_LONG" {
			c.Errorf("a long answer: %v", err)
		}
		if _, err := from.Apply(ctx, make([]byte, 1<<20+1)); reasonFor(err) != "VALUE_TOO_LONG" {
			c.Errorf("a long command: %v", err)
		}
		if _, err := from.Apply(ctx, make([]byte, 1<<20)); err != nil {
			c.Errorf("the longest command: %v", err)
		}
		if tally, err := typed.Query[Tally](ctx, from, 1<<19, client.Linearizable); err != nil || tally.Count != 2 {
			c.Errorf("%d commands were applied, want 2; %v", tally.Count, err)
		}
	})
}

func TestRequestsForTheOtherKindOfMachineAreRefused(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, withTally, func(c *fixtures.Cluster) {
		const empty, store = 4, 5
		newServer(c, store)
		c.Bootstrap(8, store)
		ctx, ofCustom := c.Ctx, c.NewClient()
		ofStore := c.NewClient(store)
		errs := map[string]error{}
		_, errs["put"] = ofCustom.Put(ctx, "key", nil)
		_, _, errs["get"] = ofCustom.Get(ctx, "key", client.Linearizable)
		_, errs["range"] = ofCustom.Range(ctx, client.Range{})
		_, errs["apply"] = ofStore.Apply(ctx, []byte("0"))
		_, errs["query"] = ofStore.Query(ctx, []byte("0"), client.Linearizable)
		newServer(c, empty)
		ofEmpty := c.NewClient(empty)
		errs["join"] = ofEmpty.Cluster(ctx, func(c api.ClusterClient) error {
			_, err := c.Join(ctx, &api.JoinRequest{Through: memhosts.Address(1), Id: 4})
			return err
		})
		for name, err := range errs {
			if reasonFor(err) != "WRONG_MACHINE" {
				c.Errorf("%s: %v", name, err)
			}
		}
		if status, body := curl(c, "GET", "http://"+memhosts.Address(1)+"/v1/watch", ""); !strings.Contains(body, "WRONG_MACHINE") {
			c.Errorf("watch: %d %s", status, body)
		}
	})
}

func TestTheDirectoryOfTheOtherKindOfMachineIsRefused(t *testing.T) {
	t.Parallel()
	ofCustom, ofStore := t.TempDir(), t.TempDir()
	open := func(directory string, isCustom bool) error {
		config := &service.Config{Server: server.Config{Directory: directory, Storage: wal.Options{SegmentBytes: 1 << 22}}}
		if isCustom {
			config.Machine = typed.New(&Tally{})
		}
		s, err := service.New(config)
		if err != nil {
			return err
		}
		_, err = s.Cluster().Bootstrap(t.Context(), &api.BootstrapRequest{Cluster: 7, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}})
		return errors.Join(err, s.Close(t.Context()))
	}
	if err := errors.Join(open(ofCustom, true), open(ofStore, false), open(ofCustom, true)); err != nil {
		t.Fatal(err)
	}
	_, recovered := service.ReadForRecovery(ofCustom)
	for name, err := range map[string]error{"store": open(ofCustom, false), "program": open(ofStore, true), "recovery": recovered} {
		if err == nil || !strings.Contains(err.Error(), " holds ") {
			t.Errorf("%s: got %v, want a refusal of the directory", name, err)
		}
	}
}

func TestTheStatusShowsTheSnapshotOfTheInitialState(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	adapt := func(_ raft.ID, config *service.Config) {
		config.Machine = typed.New(&Tally{Count: 100})
	}
	fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
		for _, s := range c.Services {
			c.Until("the log is cut", func() bool {
				status, err := s.Server().Status(c.Ctx)
				return err == nil && status.First > 1
			})
		}
	})
}
