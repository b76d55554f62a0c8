package server

import (
	"fmt"
	"io"
	"math"
	"net"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"weak"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/wire"
)

// idleLink returns a link to server 2 whose goroutine does not run.
func idleLink() *peerLink {
	l := newLink(2, &Config{}, peerHandshake(firstIncarnation(1)), "a")
	l.reportProcess = func(raft.ID, uint64) {}
	return l
}

func queueHeartbeat(l *peerLink, round uint64) {
	l.send(&raft.Message{Kind: raft.Heartbeat, Round: round}, &raft.Payload{})
}

func queueChunk(l *peerLink, round uint64, bytes int) {
	payload := raft.Payload{Snapshot: &raft.Snapshot{Configuration: *membersOf("v")}, Chunk: make([]byte, bytes)}
	l.send(&raft.Message{Kind: raft.SnapshotChunk, Round: round, Bytes: uint32(bytes)}, &payload)
}

// describeFrame returns the kind of a frame, and its index or round.
func describeFrame(frame []byte) string {
	if traced := decodeTracedCommand(frame); traced != nil {
		return fmt.Sprint("traced ", traced.index)
	}
	if digest := divergence.DecodeFrame(frame); digest != nil {
		return fmt.Sprint("digest ", digest.Index)
	}
	if info, err := decodePeerInfo(frame); err == nil {
		return fmt.Sprint("info ", info.Index)
	}
	var f wire.Frame
	if damage := f.Decode(frame); damage != wire.Intact {
		return damage.String()
	}
	kinds := map[raft.MessageKind]string{raft.Heartbeat: "heartbeat", raft.SnapshotChunk: "chunk", raft.Append: "append"}
	return fmt.Sprint(kinds[f.Message.Kind], " ", f.Message.Round)
}

func describeFrames(frames net.Buffers) (described []string) {
	for _, frame := range frames {
		described = append(described, describeFrame(frame))
	}
	return described
}

func TestALinkQueuesFramesInOrderAndOnlyTheLastChunkAfterThem(t *testing.T) {
	l := idleLink()
	l.startProtocol(peerInfoProtocol)
	for _, chunkBytes := range []int{10, 10_000, 10} { // the second round needs more memory than the first has left
		queueChunk(l, 1, 20)
		queueHeartbeat(l, 2)
		l.sendTraced(&tracedCommand{index: 3})
		queueChunk(l, 4, chunkBytes)
		l.sendPeerInfo(&peerInfo{Report: oldcopy.Report{Index: 5}})
		queueHeartbeat(l, 6)
		waiting, _ := l.queueMetrics()
		frames, _ := l.dequeue(nil, math.MaxInt)
		if got := fmt.Sprint(describeFrames(frames)); got != "[heartbeat 2 traced 3 info 5 heartbeat 6 chunk 4]" || waiting != len(concatenate(frames)) {
			t.Fatalf("got %s, of %d bytes, and %d were waiting", got, len(concatenate(frames)), waiting)
		}
		l.recycle(frames)
		if waiting, lost := l.queueMetrics(); waiting != 0 || lost != 0 {
			t.Fatalf("at the end %d bytes wait, and %d messages are lost", waiting, lost)
		}
	}
}

func TestAFullLinkDropsFramesAndCountsTheMessages(t *testing.T) {
	const reserved = 1024 + 16*raft.MaxMembers // for a message without data
	for limit, want := range map[int]string{
		tracedFrameBytes - 1:            "[] 1",
		tracedFrameBytes:                "[traced 1] 1",
		tracedFrameBytes + reserved - 1: "[traced 1] 1",
		tracedFrameBytes + reserved:     "[traced 1 heartbeat 2] 0",
	} {
		l := idleLink()
		l.maxQueuedBytes = limit
		l.sendTraced(&tracedCommand{index: 1})
		queueHeartbeat(l, 2)
		frames, _ := l.dequeue(nil, 1)
		if _, lost := l.queueMetrics(); fmt.Sprint(describeFrames(frames), lost) != want {
			t.Errorf("with a limit of %d: got %s and %d lost, want %s", limit, describeFrames(frames), lost, want)
		}
	}
}

func TestALinkWithoutAConnectionLosesWhatWasQueued(t *testing.T) {
	l := idleLink()
	l.startProtocol(peerInfoProtocol)
	queueHeartbeat(l, 1)
	queueChunk(l, 2, 10)
	l.dropQueue()
	l.sendPeerInfo(&peerInfo{}) // the next connection begins with a newer one
	frames, _ := l.dequeue(nil, 1)
	if waiting, lost := l.queueMetrics(); waiting != 0 || lost != 2 || len(frames) > 0 {
		t.Errorf("%d bytes wait, %d messages are lost, and %s is sent", waiting, lost, describeFrames(frames))
	}
}

func TestALinkReusesUpToFourMebibytesOfSentFrames(t *testing.T) {
	const size = maxFreeBytes / 2
	l, sent := idleLink(), net.Buffers{make([]byte, size), make([]byte, size), make([]byte, size)}
	for range 2 {
		l.recycle(sent)
		var reused []int
		for range 2 {
			frame := l.newFrame(size)
			reused = append(reused, slices.IndexFunc(sent, func(old []byte) bool { return &old[0] == &frame[0] }))
		}
		if slices.Sort(reused); !slices.Equal(reused, []int{0, 1}) || cap(l.newFrame(1)) == size {
			t.Fatalf("of three frames %v are reused, or the last one is", reused)
		}
	}
}

func TestALinkReleasesTheMemoryOfABurst(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const frameBytes, burst = maxFreeBytes / 8, 16
		l := idleLink()
		l.maxQueuedBytes = math.MaxInt
		var frames []weak.Pointer[byte]
		for i := range burst {
			l.send(&raft.Message{Kind: raft.Heartbeat, Bytes: frameBytes * 3 / 4}, &raft.Payload{})
			frames = append(frames, weak.Make(&l.frames[i][0]))
		}
		expectAlive := func(want int) {
			t.Helper()
			synctest.Wait()
			runtime.GC()
			if frames = slices.DeleteFunc(frames, func(p weak.Pointer[byte]) bool { return p.Value() == nil }); len(frames) != want {
				t.Errorf("%d frames of the burst are in memory, want %d", len(frames), want)
			}
		}
		near, far := net.Pipe()
		go func() { _ = l.sendFrames(t.Context(), near) }()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		expectAlive(maxFreeBytes / frameBytes)
		for range smallFramesAfterBurst {
			queueHeartbeat(l, 1)
			synctest.Wait()
		}
		expectAlive(0)
	})
}

// The race detector judges this.
func TestAnyTwoCallsOfALinkMayBeConcurrent(t *testing.T) {
	calls := []func(*peerLink){
		func(l *peerLink) { queueHeartbeat(l, 1) },
		func(l *peerLink) { l.sendTraced(&tracedCommand{}) },
		func(l *peerLink) { l.sendPeerInfo(&peerInfo{}) },
		func(l *peerLink) { l.queueMetrics() },
		func(l *peerLink) { l.dequeue(nil, 1) },
		func(l *peerLink) { l.recycle(net.Buffers{{1}}) },
		func(l *peerLink) { l.setMember(false) },
		func(l *peerLink) { l.reconnectTimer(0) },
		func(l *peerLink) { l.currentAddress() },
		func(l *peerLink) { l.switchAddress() },
		func(l *peerLink) { l.setAddress("c") },
		func(l *peerLink) { l.dropQueue() },
		func(l *peerLink) { l.startProtocol(peerInfoProtocol) },
	}
	for i, first := range calls {
		for _, second := range calls[i:] {
			l := idleLink()
			l.protocol, l.fallbackAddress = peerInfoProtocol, "b"
			var both sync.WaitGroup
			both.Go(func() { first(l) })
			both.Go(func() { second(l) })
			both.Wait()
			if address := l.currentAddress(); address == "" {
				t.Fatalf("after call %d and another one the address is %q", i, address)
			}
		}
	}
}
