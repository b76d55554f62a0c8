package store_test

import (
	"cmp"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestAListShowsNoChangeThatIsMadeMeanwhile(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		through, got := c.NewClient(), ""
		expect.Success(c, expect.ErrOf(through.Transact(c.Ctx, nil, client.Change{Key: "b"}, client.Change{Key: "c"})))
		for page, err := range through.List(c.Ctx, client.Range{Limit: 1}) {
			expect.Success(c, cmp.Or(err,
				expect.ErrOf(through.Transact(c.Ctx, nil, client.Change{Key: "c", Delete: true}, client.Change{Key: "a"}))))
			got += page.Items[0].Key
		}
		if got != "bc" {
			c.Errorf("got %q, want bc", got)
		}
	})
}

func TestAWatchMarksTheLastChangeOfATransactionWithinItsPrefix(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		const each, transactions = 99, 7 // They take more than one batch of the history.
		through, changes, seen := c.NewClient(), []client.Change(nil), 0
		for i := range each {
			changes = append(changes, client.Change{Key: fmt.Sprint("a", i)})
		}
		for range transactions {
			expect.Success(c, expect.ErrOf(through.Transact(c.Ctx, nil, append(changes, client.Change{Key: "b"})...)))
		}
		for event, err := range through.Watch(c.Ctx, "a", 0) {
			if seen++; err != nil || event.More != (seen%each != 0) {
				c.Fatalf("event %d: got More=%v and %v, want the opposite", seen, event.More, err)
			}
			if seen == each*transactions {
				break
			}
		}
	})
}

func TestTransactionsRenewalsAndListsOverHTTP(t *testing.T) {
	fixtures.WithCluster(t, 3, func(_ raft.ID, c *service.Config) { c.QuotaBytes = 1000 }, func(c *fixtures.Cluster) {
		const create = `{"if":[{"key":"a","revision":0}],"then":[{"key":"a","value":"1","ttl":"1m"}]}`
		for _, step := range []struct{ method, path, body, want string }{
			{"POST", "transact", create, `200 {"revision":1}`},
			{"POST", "transact", create, "412 "},
			{"POST", "transact", `{"iff":[],"then":[{"key":"a","delete":true}]}`, "400 "},
			{"POST", "transact", `{"if":[{"key":"a"}]}`, "400 "},
			{"POST", "transact", `{"then":[{"key":"b\udce4","value":""}]}`, "400 "},
			{"POST", "transact", `{"then":[{"key":"b","value":"\ud83d"}]}`, "400 "},
			{"POST", "transact?revision=7", `{"then":[{"key":"a","delete":true}]}`, "400 "},
			{"POST", "transact", `{"then":[{"key":"b","value":""},{"key":"b","delete":true}]}`, "400 "},
			{"POST", "transact", `{"then":[{"key":"b","value":"` + strings.Repeat("x", 1000) + `"}]}`, "507 "},
			{"POST", "renew", `{"key":"a","revision":1}`, "200 "},
			{"POST", "renew", `{"key":"a","revision":2}`, "412 "},
			{"POST", "renew", `{"key":"a","revision": null }`, "400 "},
			{"POST", "renew", `{"key":"a","revision":0}`, "200 "},
			{"POST", "renew", `{"key":"a"}`, "200 "},
			{"GET", "list", "", `200 {"key":"a","value":"1","revision":1,"ttl":"1m0s"}` + "\n" + `{"revision":1,"progress":true}`},
		} {
			answer := httptest.NewRecorder()
			c.Services[c.Follower()].Handler().ServeHTTP(answer, httptest.NewRequest(step.method, "/v1/"+step.path, strings.NewReader(step.body)))
			if got := fmt.Sprint(answer.Code, " ", answer.Body); !strings.HasPrefix(got, step.want) {
				c.Errorf("%s %.80s: got %s, want %s", step.path, step.body, got, step.want)
			}
		}
	})
}
