package httpapi_test

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestAPutWhoseValueNeverArrivesTimesOut(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		t := c.T
		client, err := c.Network.Dialer("client")(c.Ctx, memhosts.Address(1))
		expect.Success(c, err)
		if _, err := io.WriteString(client, "PUT /v1/keys/name HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nA"); err != nil {
			t.Fatal(err)
		}
		response, err := http.ReadResponse(bufio.NewReader(client), nil)
		if err != nil {
			t.Fatal(err)
		}
		if response.StatusCode != http.StatusGatewayTimeout {
			t.Errorf("got %s, want 504", response.Status)
		}
		_ = response.Body.Close()
		_ = client.Close()
	})
}

func TestARawValueHasItsLengthSoThatAPartOfItIsNotTakenForTheWhole(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"PUT /v1/keys/long", strings.Repeat("x", 5000), 200, `"revision":1`},
			{"GET /v1/keys/long?raw", "", 200, "Content-Length: 5000"},
		})
	})
}

func TestKeysAreStoredReadListedAndDeletedOverHTTP(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"PUT /v1/keys/name", "Ada", 200, `{"key":"name","revision":1}`},
			{"GET /v1/keys/name", "", 200, `Etag: "1"|{"key":"name","value":"Ada","revision":1}`},
			{"GET /v1/keys/name?raw", "", 200, "Content-Type: application/octet-stream|\n\nAda|!Unapplied|!null"},
			{"PUT /v1/keys/name\nIf-Match: \"7\"", "Grace", 412, "MISMATCH|has revision 1, not 7"},
			{"PUT /v1/keys/name\nIf-Match: \"1\"", "Grace", 200, `{"key":"name","revision":2}`},
			{"PUT /v1/keys/name?revision=2", "Emmy", 200, `{"key":"name","revision":3}`},
			{"PUT /v1/keys/name\nIf-None-Match: *", "Grace", 412, `"metadata":{"revision":"3"}`},
			{"PUT /v1/keys/a//b%20c/../d", "\xff\x00", 200, `{"key":"a//b c/../d","revision":4}`},
			{"GET /v1/keys?prefix=a/", "", 200, `{"items":[{"key":"a//b c/../d","base64":"/wA=","revision":4}],"revision":4,"more":false}`},
			{"GET /v1/keys?limit=1&keys&stale=1m", "", 200, `{"items":[{"key":"a//b c/../d","revision":4}],"revision":4,"more":true}`},
			{"GET /v1/keys?after=b&keys", "", 200, `{"items":[{"key":"name","revision":3}],"revision":4,"more":false}`},
			{"DELETE /v1/keys/name", "", 200, `{"key":"name","revision":5,"found":true}`},
			{"DELETE /v1/keys/name", "", 200, `{"key":"name","revision":0,"found":false}`},
			{"GET /v1/keys/name", "", 404, "NOT_FOUND|there is no key|!applied"},
			{"GET /v1/keys/", "", 400, "BAD_KEY"},
			{"DELETE /v1/keys/", "", 400, "BAD_KEY"},
			{"PUT /v1/keys/%ff", "", 400, "BAD_KEY"},
			{"PUT /v1/keys/long", strings.Repeat("x", protocol.ValueBytesMax), 200, `"revision":6`},
			{"HEAD /v1/keys/long?raw", "", 200, `Etag: "6"`},
			{"HEAD /v1/keys/none", "", 404, "there is no key"},
		})
	})
}

func TestOnlyAStaleReadWithoutALeaderReportsUnappliedEntries(t *testing.T) {
	fixtures.WithCluster(t, 2, nil, func(c *fixtures.Cluster) {
		id := c.Leader()
		fixtures.PutKeys(c.T, c.Services[id], "a")
		c.Isolate(id)
		go fixtures.RequestsOf(c.Services[id]).Put(c.Ctx, &api.PutRequest{Key: "b"})
		synctest.Wait()
		fixtures.ExpectExchanges(c, id, []fixtures.Exchange{{"GET /v1/keys/a?stale", "", 200, "!unapplied"}})
		fixtures.IsolateUntilLeaderless(c, id)
		fixtures.ExpectExchanges(c, id, []fixtures.Exchange{
			{"GET /v1/keys/a?stale", "", 200, `"unapplied":1}`},
			{"GET /v1/keys/a?stale&raw", "", 200, "Driftless-Unapplied: 1\n"},
			{"GET /v1/keys/b?stale", "", 404, "the last 1 entries of the log are not applied"},
			{"GET /v1/keys?stale", "", 200, `"unapplied":1}`},
		})
		if missed := fixtures.GatewayOf(c.Services[id]).Unapplied(c.Ctx, api.Freshness_LINEARIZABLE); missed != 0 {
			c.Errorf("a linearizable read that was served just before has missed %d entries", missed)
		}
	})
}

func TestAPutTakesATTLWithOrWithoutACondition(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		fixtures.ExpectExchanges(c, c.Follower(), []fixtures.Exchange{
			{"PUT /v1/keys/a?ttl=1h", "x", 200, `{"key":"a","revision":1}`},
			{"GET /v1/keys/a", "", 200, `"ttl":"1h0m0s"`},
			{"PUT /v1/keys/a?ttl=2h&revision=0", "y", 412, protocol.Mismatch},
			{"PUT /v1/keys/a?ttl=", "y", 400, "must be a second to a year"},
			{"PUT /v1/keys/a?ttl=30", "y", 400, "must be a second to a year"},
			{"PUT /v1/keys/a?ttl=forever\nIf-Match: 1", "z", 200, `"revision":2`},
			{"GET /v1/keys/a", "", 200, `{"key":"a","value":"z","revision":2}`},
		})
	})
}
