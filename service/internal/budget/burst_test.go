package budget_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A server with 512 MiB has room for about 20 requests with a value of a megabyte.
const containerBytes, largeRequestsMax = 512 << 20, 20

var megabyte = make([]byte, 1_000_000)

func withMemory(bytes int64) func(raft.ID, *service.Config) {
	return func(_ raft.ID, c *service.Config) {
		env := environment.Of(&c.Server)
		env.MemoryBytes = bytes
		environment.Set(&c.Server, env)
	}
}

// A put stores a value, and returns "OK" or the reason of its error.
type put func(ctx context.Context, value []byte) string

func outcomeOf(err error) string {
	if reason, _ := errorinfo.Reason(err); err == nil {
		return "OK"
	} else if reason != "" {
		return reason
	}
	return err.Error()
}

func putOverHTTP(through *http.Client, id raft.ID, isChunked bool) put {
	return func(ctx context.Context, value []byte) string {
		request, _ := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+memhosts.Address(id)+"/v1/keys/k", bytes.NewReader(value))
		if isChunked {
			request.ContentLength = -1
		}
		response, err := through.Do(request)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if _, reason, has := strings.Cut(string(body), `"reason":"`); has {
			return strings.Split(reason, `"`)[0]
		}
		return "OK"
	}
}

func putOverGRPC(connection *grpc.ClientConn, options ...grpc.CallOption) put {
	return func(ctx context.Context, value []byte) string {
		return outcomeOf(expect.ErrOf(api.NewKeyValueClient(connection).Put(ctx, &api.PutRequest{Key: "k", Value: value}, options...)))
	}
}

// putInPipeline sends all its puts on one stream, and with one number.
func putInPipeline(ctx context.Context, c *fixtures.Cluster, connection *grpc.ClientConn, options ...grpc.CallOption) put {
	stream, err := api.NewKeyValueClient(connection).Pipeline(ctx, options...)
	expect.Success(c, err)
	sending, outcomes := make(chan struct{}, 1), make(chan string, 1000)
	go func() {
		defer close(outcomes)
		for response, err := stream.Recv(); err == nil; response, err = stream.Recv() {
			for _, answer := range response.GetAnswers() {
				outcomes <- outcomeOf(errorIn(answer))
			}
		}
	}()
	return func(_ context.Context, value []byte) string {
		sending <- struct{}{}
		request := &api.Question_Put{Put: &api.PutRequest{Key: "k", Value: value}}
		_ = stream.Send(&api.PipelineRequest{Questions: []*api.Question{{Number: 5, TimeoutMs: 60_000, Request: request}}})
		<-sending
		return <-outcomes
	}
}

// waysToPut are the ways in which a value reaches a server.
var waysToPut = map[string]func(c *fixtures.Cluster, id raft.ID) put{
	"HTTP":         func(c *fixtures.Cluster, id raft.ID) put { return putOverHTTP(c.HTTP(nil), id, false) },
	"chunked HTTP": func(c *fixtures.Cluster, id raft.ID) put { return putOverHTTP(c.HTTP(nil), id, true) },
	"gRPC":         func(c *fixtures.Cluster, id raft.ID) put { return putOverGRPC(c.Dial(id)) },
	"gzip": func(c *fixtures.Cluster, id raft.ID) put {
		return putOverGRPC(c.Dial(id), grpc.UseCompressor(gzip.Name))
	},
	"pipeline": func(c *fixtures.Cluster, id raft.ID) put { return putInPipeline(c.Ctx, c, c.Dial(id)) },
	"gzip in a pipeline": func(c *fixtures.Cluster, id raft.ID) put {
		return putInPipeline(c.Ctx, c, c.Dial(id), grpc.UseCompressor(gzip.Name))
	},
}

// skipSlowCompression skips a burst of compressed values under the race detector, where it takes half a minute.
func skipSlowCompression(t *testing.T) {
	t.Helper()
	if virtualtime.RaceDetector && strings.Contains(t.Name(), "gzip") {
		t.Skip("compression is slow under the race detector")
	}
}

// startBurst starts large puts. The function that it returns waits for them, and counts their outcomes.
func startBurst(c *fixtures.Cluster, count int, one put) (outcomes func() map[string]int) {
	var all sync.WaitGroup
	results := make([]string, count)
	for i := range results {
		all.Go(func() { results[i] = one(c.Ctx, megabyte) })
	}
	return func() map[string]int {
		all.Wait()
		counts := map[string]int{}
		for _, result := range results {
			counts[result]++
		}
		return counts
	}
}

func TestABurstOfLargeWritesGetsBusyWhileSmallWritesAreAdmitted(t *testing.T) {
	for name, way := range waysToPut {
		t.Run(name, func(t *testing.T) {
			skipSlowCompression(t)
			fixtures.WithCluster(t, 1, withMemory(containerBytes), func(c *fixtures.Cluster) {
				const burst = 30
				one := way(c, 1)
				c.Disk(1).Hang()
				outcomes := startBurst(c, burst, one)
				time.Sleep(6 * time.Second)
				small := make(chan string)
				go func() { small <- one(c.Ctx, []byte("small")) }()
				time.Sleep(time.Second)
				admitted := memcluster.InUse(c.Services[1])["pending bytes"] / int64(len(megabyte))
				c.Disk(1).Resume()
				got := outcomes()
				if want := (map[string]int{"OK": int(admitted), protocol.Busy: burst - int(admitted)}); !maps.Equal(got, want) {
					c.Errorf("got %v, want %v", got, want)
				}
				if got := <-small; got != "OK" || admitted > largeRequestsMax || admitted < largeRequestsMax/2 {
					c.Errorf("got %s for a small write beside %d large writes, want OK beside at most %d", got, admitted, largeRequestsMax)
				}
			})
		})
	}
}

func TestAServerWithEnoughMemoryRefusesNoWriteOfTheSameBurst(t *testing.T) {
	for name, way := range waysToPut {
		t.Run(name, func(t *testing.T) {
			skipSlowCompression(t)
			fixtures.WithCluster(t, 1, withMemory(4<<30), func(c *fixtures.Cluster) {
				c.Disk(1).Hang()
				outcomes := startBurst(c, 30, way(c, 1))
				time.Sleep(time.Second)
				c.Disk(1).Resume()
				if got := outcomes(); got["OK"] != 30 {
					c.Errorf("got %v, want 30 times OK", got)
				}
			})
		})
	}
}

func TestHTTPAndTheGoClientWaitUntilTheBudgetHasRoom(t *testing.T) {
	fixtures.WithCluster(t, 1, withMemory(containerBytes), func(c *fixtures.Cluster) {
		own := c.NewClient()
		for name, one := range map[string]put{
			"HTTP": putOverHTTP(c.HTTP(nil), 1, false),
			"client": func(ctx context.Context, value []byte) string {
				return outcomeOf(expect.ErrOf(own.Put(ctx, "k", value)))
			},
		} {
			before := fixtures.KeysOf(c.Services[1]).View().Revision()
			c.Disk(1).Hang()
			outcomes := startBurst(c, 30, one)
			time.Sleep(time.Second)
			c.Disk(1).Resume()
			if got, writes := outcomes(), fixtures.KeysOf(c.Services[1]).View().Revision()-before; got["OK"] != 30 || writes != 30 {
				c.Errorf("%s: got %v and %d writes, want 30 times OK", name, got, writes)
			}
		}
	})
}

func TestAForwardedPipelineIsChargedUntilTheLeaderHasAnswered(t *testing.T) {
	fixtures.WithCluster(t, 2, func(id raft.ID, config *service.Config) { withMemory(containerBytes<<(3*(2-id)))(id, config) },
		func(c *fixtures.Cluster) {
			expect.Success(c, expect.ErrOf(c.Services[c.Leader()].Cluster().Transfer(c.Ctx, &api.TransferRequest{To: 1})))
			time.Sleep(time.Second)
			one := putInPipeline(fixtures.ForwardedTo(c.Ctx, protocol.ForLeader), c, c.Dial(2))
			c.Disk(2).Hang()
			outcomes := startBurst(c, 30, one)
			time.Sleep(300 * time.Millisecond)
			c.Disk(2).Resume()
			if got := outcomes(); got["OK"]+got[protocol.Busy] != 30 || got["OK"] > largeRequestsMax || got["OK"] == 0 {
				c.Errorf("got %v, want at most %d times OK, and otherwise BUSY", got, largeRequestsMax)
			}
			if got := memcluster.InUse(c.Services[2])["charged bytes"]; got != 0 {
				c.Errorf("the open pipeline is still charged %d bytes, want 0", got)
			}
		})
}

func TestALockIsKeptBesideClientsThatUploadSlowlyToAllServers(t *testing.T) {
	fixtures.WithCluster(t, 3, withMemory(containerBytes), func(c *fixtures.Cluster) {
		const slowHost = "192.0.2.201"
		own := c.NewClient()
		lock, err := own.Lock(c.Ctx, "lock", nil, 10*time.Second)
		expect.Success(c, err)
		ctx, stop := context.WithCancel(c.T.Context())
		var uploads sync.WaitGroup
		defer uploads.Wait()
		defer stop()
		for id := range c.Services {
			connection := c.Dial(id, grpc.WithContextDialer(c.Network.Dialer(slowHost)))
			c.Network.Impair(slowHost, memhosts.Host(id), memnet.Impairment{ByteTime: 500 * time.Microsecond})
			defer c.Network.Reset(slowHost, memhosts.Host(id))
			for range largeRequestsMax + 1 {
				uploads.Go(func() { putOverGRPC(connection)(ctx, megabyte) })
			}
		}
		for id := range c.Services {
			for begun := time.Now(); memcluster.InUse(c.Services[id])["charged bytes"] < 57e6 && time.Since(begun) < time.Hour; {
				time.Sleep(time.Second)
			}
		}
		time.Sleep(slow.Pick(time.Minute, time.Hour))
		c.Ctx = ctx // The cluster's own context has ended by now.
		for name, way := range waysToPut {
			if got := way(c, c.Leader())(ctx, []byte("small")); got != "OK" {
				c.Errorf("%s: got %s for a small write, want OK", name, got)
			}
		}
		if got := putOverGRPC(c.Dial(c.Leader()))(ctx, megabyte); got != protocol.Busy {
			c.Errorf("got %s for a large write, want BUSY", got)
		}
		_, _, err = own.Get(ctx, "lock", client.Linearizable)
		_, noStatus := api.NewClusterClient(c.Dial(1)).Status(ctx, &api.StatusRequest{})
		expect.Success(c, errors.Join(err, noStatus, lock.Context().Err(), lock.Unlock(ctx)))
	})
}

func TestATransactionWithVeryManyPartsIsRefusedBeforeItIsDecoded(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		huge := &api.TransactRequest{Changes: slices.Repeat([]*api.Change{{}}, 500_000)}
		_, err := api.NewCoordinationClient(c.Dial(1)).Transact(c.Ctx, huge)
		expect.Outcome(c, err, protocol.BadRequest, "more than 32768 parts")

		stream, err := api.NewKeyValueClient(c.Dial(1)).Pipeline(c.Ctx)
		expect.Success(c, err)
		for question, want := range map[*api.Question]string{
			{Number: 1, Request: &api.Question_Transact{Transact: huge}}:            "1 BAD_REQUEST",
			{Number: 2, Request: &api.Question_Put{Put: &api.PutRequest{Key: "k"}}}: "2 OK",
		} {
			expect.Success(c, stream.Send(&api.PipelineRequest{Questions: []*api.Question{question}}))
			response, err := stream.Recv()
			expect.Success(c, err)
			if answer := response.GetAnswers()[0]; fmt.Sprint(answer.GetNumber(), " ", outcomeOf(errorIn(answer))) != want {
				c.Errorf("got %d and %v, want %s", answer.GetNumber(), errorIn(answer), want)
			}
		}
	})
}

func TestAFullTransactionIsApplied(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		// The values are long because the parts of a short message are not counted.
		full, value := &api.TransactRequest{}, make([]byte, 4<<10)
		for i := range 128 {
			full.Conditions = append(full.Conditions, &api.Condition{Key: fmt.Sprint(i)})
			full.Changes = append(full.Changes, &api.Change{Key: fmt.Sprint(i), Value: value})
		}
		if got, err := api.NewCoordinationClient(c.Dial(1)).Transact(c.Ctx, full); !got.GetApplied() || got.GetRevision() != 128 {
			c.Errorf("got %v and %v, want it applied at revision 128", got, err)
		}
	})
}

func TestACompressedMessageHasTheSameLimitAsAnyOther(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		for _, options := range [][]grpc.CallOption{nil, {grpc.UseCompressor(gzip.Name)}} {
			one := putOverGRPC(c.Dial(1), options...)
			for length, want := range map[int]string{0: "OK", 1 << 20: "OK", 1<<20 + 1: protocol.ValueTooLong, 50 << 20: "larger than max"} {
				if got := one(c.Ctx, make([]byte, length)); !strings.Contains(got, want) {
					c.Errorf("%d bytes with %d compressors: got %s, want %s", length, len(options), got, want)
				}
			}
		}
	})
}

func TestCallsThatAreGivenUpLeaveNoCommandAtTheServer(t *testing.T) {
	fixtures.WithCluster(t, 1, withMemory(containerBytes), func(c *fixtures.Cluster) {
		one := putOverGRPC(c.Dial(1))
		c.Disk(1).Hang()
		defer c.Disk(1).Resume()
		for range 100 {
			// Without a deadline, the server can't tell when the caller will give up.
			ctx, cancel := context.WithCancel(c.T.Context())
			time.AfterFunc(50*time.Millisecond, cancel)
			one(ctx, megabyte)
		}
		if got := memcluster.InUse(c.Services[1])["waiting commands"]; got > largeRequestsMax {
			c.Errorf("the server keeps %d commands, want at most %d", got, largeRequestsMax)
		}
	})
}
