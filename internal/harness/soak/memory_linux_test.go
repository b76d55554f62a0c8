package soak

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
)

// An overload is the work of misbehaving clients.
type overload struct {
	*run
	t       *testing.T
	lasting context.Context // The clients work until it ends.
	tasks   sync.WaitGroup
}

// checkHeaps measures the live heaps of servers a few times, and checks that none exceeds a limit.
func (o *overload) checkHeaps(when string, limitMiB int64, nodes ...*node) {
	worstMiB := int64(0)
	for range 10 {
		for _, n := range nodes {
			s, err := n.measure(o.ctx)
			o.must(err)
			worstMiB = max(worstMiB, s[0]>>10)
		}
		o.sleep(200 * time.Millisecond)
	}
	o.t.Logf("%s: %d MiB", when, worstMiB)
	if worstMiB <= 0 || worstMiB > limitMiB {
		o.must(finding("growing: %s, got a heap of %d MiB, want 1 to %d MiB", when, worstMiB, limitMiB))
	}
}

// dialLeader opens another connection to the leader.
func (o *overload) dialLeader() api.KeyValueClient {
	o.awaitLeader()
	own := o.newConnection()
	o.t.Cleanup(func() { _ = own.Close() })
	direct, err := own.At(o.leader.ClientAddress)
	o.must(err)
	return api.NewKeyValueClient(direct)
}

// requestWithoutReading requests more than 90 GiB, and reads no response.
func (o *overload) requestWithoutReading() {
	o.write("long", strings.Repeat("x", 1<<20))
	leader := o.dialLeader()
	get := &api.Question{Request: &api.Question_Get{Get: &api.GetRequest{Key: o.clients.epoch.prefix + "long"}}}
	for range 16 {
		stream, err := leader.Pipeline(o.lasting)
		o.must(err)
		o.tasks.Go(func() {
			for range 1000 {
				if stream.Send(&api.PipelineRequest{Questions: []*api.Question{get, get, get, get, get, get}}) != nil {
					return
				}
			}
		})
	}
	o.checkHeaps("with clients that never read", 400, o.members...)
}

func (o *overload) openWatches() {
	for i := range 10 {
		leader := o.dialLeader()
		for range 1000 {
			_, err := leader.Watch(o.lasting, &api.WatchRequest{Prefix: fmt.Sprint(o.clients.epoch.prefix, i)})
			o.must(err)
		}
	}
	o.checkHeaps("with 10,000 watches", 600, o.members...)
}

// writeWhileAPeerIsPaused starts 1,000 writers of long values.
func (o *overload) writeWhileAPeerIsPaused() {
	o.awaitLeader()
	paused, value := o.others(o.leader)[0], []byte(strings.Repeat("x", 64<<10))
	o.must(paused.Pause())
	for writer := range 1000 {
		o.tasks.Go(func() {
			for o.lasting.Err() == nil {
				_, _ = o.clients.epoch.group.Write(o.lasting, fmt.Sprint("long/", writer%50), value)
			}
		})
	}
	o.checkHeaps("with many concurrent puts and a paused peer", 1000, o.others(paused)...)
	o.must(paused.Resume())
}

func TestMemoryStaysBoundedUnderMisbehavingPeersAndClients(t *testing.T) {
	needs(t)
	misbehave := func(r *run, _ *node) {
		lasting, end := context.WithCancel(r.ctx)
		o := &overload{run: r, t: t, lasting: lasting}
		defer o.tasks.Wait()
		defer end()
		o.checkHeaps("at first", 50, r.members...)
		o.requestWithoutReading()
		o.openWatches()
		o.writeWhileAPeerIsPaused()
		end()
		o.tasks.Wait()
		r.awaitHealthy()
		o.checkHeaps("afterwards", 400, r.members...)
	}
	repeat(t, 1, step{name: "overload", description: "overloaded the servers", do: misbehave}, func(*run) {})
}
