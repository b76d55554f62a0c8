package budget_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A server with this memory has 32 connections, of which applications may keep 28, and 96 watches.
const tinyBytes = 4 << 20

func errorIn(answer *api.Answer) error {
	var failure statuspb.Status
	_ = proto.Unmarshal(answer.GetError(), &failure)
	return status.ErrorProto(&failure)
}

func statusOver(ctx context.Context, connection *grpc.ClientConn) error {
	return expect.ErrOf(api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{}))
}

func TestWatchesBeyondTheMemoryGetBusyWhileWritesAndTheStatusPass(t *testing.T) {
	fixtures.WithCluster(t, 1, withMemory(tinyBytes), func(c *fixtures.Cluster) {
		connection := c.Dial(1)
		watch := func(ctx context.Context) string {
			stream, err := api.NewKeyValueClient(connection).Watch(ctx, &api.WatchRequest{})
			expect.Success(c, err)
			return outcomeOf(expect.ErrOf(stream.Recv()))
		}
		ctx, stop := context.WithCancel(c.Ctx)
		watches := 0
		for watches < 1000 && watch(ctx) == "OK" {
			watches++
		}
		got := fmt.Sprint(watches, " ", watch(ctx), " ", putOverGRPC(connection)(ctx, nil), " ", outcomeOf(statusOver(ctx, connection)))
		stop()
		time.Sleep(time.Second)
		if got, want := got+" "+watch(c.Ctx), "96 BUSY OK OK OK"; got != want {
			c.Errorf("the watches, a further watch, a put, the status, and a watch after their end: got %s, want %s", got, want)
		}
	})
}

func TestApplicationsLeaveConnectionsForTheStatus(t *testing.T) {
	fixtures.WithCluster(t, 1, withMemory(tinyBytes), func(c *fixtures.Cluster) {
		first, outcomes := putOverGRPC(c.Dial(1)), map[string]int{}
		outcomes[first(c.Ctx, nil)]++
		for range 99 {
			outcomes[putOverGRPC(c.Dial(1))(c.Ctx, nil)]++
			time.Sleep(200 * time.Millisecond)
		}
		if outcomes["OK"] != 28 || outcomes[protocol.Busy] != 72 {
			c.Errorf("got %v, want 28 times OK, and otherwise BUSY", outcomes)
		}
		expect.Success(c, statusOver(c.Ctx, c.Dial(1)))
		if got := first(c.Ctx, nil); got != "OK" {
			c.Errorf("an earlier client got %s, want OK", got)
		}
	})
}

// crowd opens connections with some watches each, and keeps them until the returned function is called. They take turns,
// so that each gets a watch: a server closes a connection that has been idle for an hour.
func crowd(c *fixtures.Cluster, id raft.ID, clients, watches int) (leave func()) {
	var connections []*grpc.ClientConn
	for range clients {
		connections = append(connections, c.Dial(id))
	}
	for range watches {
		for _, connection := range connections {
			if stream, err := api.NewKeyValueClient(connection).Watch(c.Ctx, &api.WatchRequest{Prefix: "idle"}); err == nil {
				_, _ = stream.Recv() // The last watches are refused.
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
	return func() {
		for _, connection := range connections {
			_ = connection.Close()
		}
	}
}

func TestServersThatAreAllCrowdedForAnHourServeEarlierClientsAndTheStatus(t *testing.T) {
	minutes := slow.Pick(1, 65)
	t.Run("connections", func(t *testing.T) { expectWhileCrowded(t, minutes, 32, 3, "OK BUSY OK") })
	t.Run("both", func(t *testing.T) { expectWhileCrowded(t, minutes, 32, 4, "OK BUSY OK") })
	t.Run("watches", func(t *testing.T) { expectWhileCrowded(t, minutes, 4, 25, "OK OK OK") })
}

// expectWhileCrowded checks the outcomes of the status, of a new client's put and of an earlier client's put.
func expectWhileCrowded(t *testing.T, minutes, clients, watches int, want string) {
	fixtures.WithCluster(t, 3, withMemory(tinyBytes), func(c *fixtures.Cluster) {
		c.Ctx = c.Context() // The cluster's own context would end too soon.
		defer fixtures.ExpectSameTerm(c)()
		earlier := putOverGRPC(c.Dial(c.Follower()))
		_ = earlier(c.Ctx, nil) // This only connects, so the follower has to reach the leader when that is crowded already.
		var leaves []func()
		for id := range c.Services {
			leaves = append(leaves, crowd(c, id, clients, watches))
		}
		forwarded := metadata.AppendToOutgoingContext(c.Ctx, protocol.ForMetadata, protocol.ForLeader)
		for minute := range minutes {
			for id := range c.Services {
				late := c.Dial(id)
				got := fmt.Sprint(outcomeOf(statusOver(c.Ctx, late)), " ", putOverGRPC(late)(forwarded, nil), " ", earlier(forwarded, nil))
				if _ = late.Close(); got != want {
					c.Fatalf("minute %d, server %d: got %s, want %s", minute, id, got, want)
				}
			}
			time.Sleep(time.Minute)
		}
		for _, leave := range leaves {
			leave()
		}
		expect.Success(c, expect.ErrOf(c.NewClient().Put(fixtures.WithTimeout(c, 5*time.Second), "k", nil)))
	})
}

func TestAHealthCheckThatNeverClosesItsConnectionsKeepsNoClientOut(t *testing.T) {
	fixtures.WithCluster(t, 1, withMemory(tinyBytes), func(c *fixtures.Cluster) {
		ctx := c.T.Context()
		for range slow.Pick(150, 3600) {
			connection, err := c.Network.Dialer(memcluster.ClientHost)(ctx, memhosts.Address(1))
			expect.Success(c, err)
			c.Cleanup(func() { _ = connection.Close() })
			_, _ = io.WriteString(connection, "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
			line, err := bufio.NewReader(connection).ReadString('\n')
			if !strings.Contains(line, "200 OK") {
				c.Fatalf("got %q and %v, want 200 OK", line, err)
			}
			time.Sleep(time.Second)
		}
		expect.Success(c, statusOver(ctx, c.Dial(1)))
		if got := putOverGRPC(c.Dial(1))(ctx, nil); got != "OK" {
			c.Errorf("a new client got %s, want OK", got)
		}
	})
}

func TestBothProtocolsLimitHeadersTo64KiB(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		for length, want := range map[int]bool{60 << 10: true, 80 << 10: false} {
			header := strings.Repeat("x", length)
			if err := statusOver(metadata.AppendToOutgoingContext(c.Ctx, "long", header), c.Dial(1)); (err == nil) != want {
				c.Errorf("gRPC with %d bytes: got %v, want success: %v", length, err, want)
			}
			request, _ := http.NewRequestWithContext(c.Ctx, http.MethodGet, "http://"+memhosts.Address(1)+"/health", http.NoBody)
			request.Header.Set("Long", header)
			response, err := c.HTTP(nil).Do(request)
			expect.Success(c, err)
			if _ = response.Body.Close(); (response.StatusCode == http.StatusOK) != want {
				c.Errorf("HTTP with %d bytes: got %s, want success: %v", length, response.Status, want)
			}
		}
	})
}

func TestAGRPCConnectionWithoutCallsIsClosedAfterAnHour(t *testing.T) {
	slow.Test(t)
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		expect.Success(c, statusOver(c.Ctx, c.Dial(1, grpc.WithIdleTimeout(0))))
		for _, step := range []struct {
			wait time.Duration
			want int
		}{{59 * time.Minute, 1}, {2 * time.Minute, 0}} {
			time.Sleep(step.wait)
			if got := c.Network.Open(memcluster.ClientHost, memhosts.Address(1)); got != step.want {
				c.Errorf("after %v more: got %d connections, want %d", step.wait, got, step.want)
			}
		}
	})
}

func TestARefusedUploadClosesItsConnectionOnlyIfManyAreOpen(t *testing.T) {
	for name, way := range waysToPut {
		t.Run(name, func(t *testing.T) {
			fixtures.WithCluster(t, 1, withMemory(tinyBytes), func(c *fixtures.Cluster) {
				b := fixtures.BudgetOf(c.Services[1])
				for b.Charge(100_000) {
					defer b.Release(100_000)
				}
				hooks, _ := c.Services[1].Cluster().(interface{ OpenConnections() int64 })
				for _, step := range [][2]int{{0, 1}, {8, 0}} {
					others, wantKept := step[0], step[1]
					for range others {
						expect.Success(c, statusOver(c.Ctx, c.Dial(1)))
					}
					before := hooks.OpenConnections()
					got := way(c, 1)(c.Ctx, megabyte)
					time.Sleep(time.Second)
					if kept := int(hooks.OpenConnections() - before); kept != wantKept || got == "OK" {
						c.Errorf("beside %d connections: got %s and %d connections more, want a refusal and %d", others, got, kept, wantKept)
					}
				}
			})
		})
	}
}
