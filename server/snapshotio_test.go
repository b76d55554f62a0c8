package server

import (
	"bytes"
	"errors"
	"hash/fnv"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
)

func TestAStreamKeepsWhyItsStateWasNotWritten(t *testing.T) {
	var tasks sync.WaitGroup
	background := &backgroundTasks{context: t.Context(), tasks: &tasks, events: newEventQueue()}
	s := background.streamOf(1, func(io.Writer) error { return io.ErrShortWrite })
	defer s.stop()
	tasks.Wait()
	ended, complete := s.writeTo(nil, nil, 0)
	if failure := s.failure.Load(); !ended || complete || failure == nil || !errors.Is(*failure, io.ErrShortWrite) {
		t.Errorf("ended %t, complete %t, failure %v", ended, complete, failure)
	}
}

// twoChunks returns a state of a whole chunk and a part of another one.
func twoChunks() []byte { return bytes.Repeat([]byte("0123456"), streamChunkBytes*3/2/7) }

func TestAStateReachesTheLogInChunksAsFastAsPausesAndTheDiskAllow(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		const queued = 8 // writes that the disk has to do already
		state, result := twoChunks(), new(raft.Snapshot)
		s.log.BeginSnapshot(1, uint64(len(state)))
		for i := range queued {
			s.log.AddSnapshot(state[i:i+1], result)
		}
		last := uint64(len(state) - queued - streamChunkBytes)
		stream := s.background.streamOf(last+streamChunkBytes, func(to io.Writer) error {
			_, err := to.Write(state[queued:])
			return err
		})
		step := func(when string, after time.Duration, want ...any) {
			t.Helper()
			s.sleep(after)
			woken := len(s.server.events.wake) > 0
			if woken {
				<-s.server.events.wake
			}
			ended, complete := stream.writeTo(s.log, result, time.Second)
			s.Equal(when+": woken, bytes left, ended, complete", []any{woken, stream.bytesLeft, ended, complete}, want)
		}
		step("with a busy disk", 0, true, last+streamChunkBytes, false, false)
		s.completeWrites()
		step("with an idle disk", 0, false, last, false, false)
		step("during the pause", time.Second-1, false, last, false, false)
		step("after it", 1, true, 0, true, true)
		step("when the writer has ended", time.Second, true, 0, true, true)
		hash := fnv.New64a()
		hash.Write(state)
		s.Equal("the digest, and chunks left", []any{result.Digest, len(stream.chunks)}, []any{hash.Sum64(), 0})
	})
}

func (b *backgroundTasks) streamOf(length uint64, write func(io.Writer) error) *snapshotStream {
	return b.streamState(hosting.Frozen{Bytes: length, Write: write, Release: func() {}}, nil)
}
