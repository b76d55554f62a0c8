package wire_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// Boards have no handshake: those of an earlier release are in one cluster with those of a later one.
func TestFramesOfAnEarlierReleaseMeanWhatTheyMeantAndAreStillWritten(t *testing.T) {
	released.ForEach(t, func(t *testing.T, release string) {
		var frames []released.Frame
		released.Expect(t, release+"/frames", &frames)
		if len(frames) != int(raft.FetchEntryReply) {
			t.Fatalf("there are %d frames", len(frames))
		}
		for _, f := range frames {
			var got wire.Frame
			if damage := got.Decode(f.Bytes); damage != wire.Intact || got.Message != f.Message {
				t.Errorf("kind %d: %v, read as\n%+v, and written as\n%+v", f.Message.Kind, damage, got.Message, f.Message)
			}
			if len(got.Payload.Entries) != len(f.Payload.Entries) || !reflect.DeepEqual(got.Payload.Snapshot, f.Payload.Snapshot) {
				t.Errorf("kind %d: the payload is read as\n%+v, and was written as\n%+v", f.Message.Kind, got.Payload, f.Payload)
			}
			again := make([]byte, len(f.Bytes))
			if n := wire.Encode(&f.Message, &f.Payload, again); !bytes.Equal(again[:n], f.Bytes) {
				t.Errorf("kind %d: written as\n%x, and by the release as\n%x", f.Message.Kind, again[:n], f.Bytes)
			}
		}
	})
}

func TestReleasedFramesAboutOldCopiesMeanWhatTheyMeantAndAreStillWritten(t *testing.T) {
	for _, sample := range released.All(t, "old-copy-frames") {
		var frames [2]released.Frame
		released.Expect(t, sample, &frames)
		for _, want := range frames {
			var got wire.Frame
			damage, bootID := got.Decode(want.Bytes), wire.BootID(want.Bytes)
			if damage != wire.OldCopyCheckFrame || got.Message != want.Message || bootID != want.BootID {
				t.Errorf("got %+v of boot %d (%v), want %+v of boot %d", got.Message, bootID, damage, want.Message, want.BootID)
			}
			again := make([]byte, len(want.Bytes))
			again = again[:wire.PutBootID(again, wire.Encode(&want.Message, &want.Payload, again), want.BootID)]
			if !bytes.Equal(again, want.Bytes) {
				t.Errorf("written as %x, want %x", again, want.Bytes)
			}
		}
	}
}
