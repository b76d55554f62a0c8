package peers

import (
	"bufio"
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestAFrameIsReadOnlyIfItsLengthIsWithinTheLimits(t *testing.T) {
	const longest = 5000
	var in Inbound
	for _, length := range []int{4, 5, longest, 6, longest + 1} {
		frame := append([]byte{'X', 1, byte(length), byte(length >> 8), 0}, bytes.Repeat([]byte{7}, longest)...)
		err := in.Read(bufio.NewReader(bytes.NewReader(frame)), longest)
		if length < 5 || length > longest {
			if fmt.Sprint(err) != fmt.Sprintf("a frame of %d bytes, where the longest has 5000", length) {
				t.Errorf("%d bytes: %v", length, err)
			}
		} else if err != nil || !bytes.Equal(in.Bytes, frame[:length]) {
			t.Errorf("%d bytes: got %d, or others (%v)", length, len(in.Bytes), err)
		}
	}
}

func TestAServerWithoutAClusterListsTheLatestRefusedPeersForAWhile(t *testing.T) {
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		var d Refused
		for i := range raft.MaxMembers + 1 {
			d.Add(fmt.Sprint(i))
		}
		l.Sleep(1)
		d.Add("3")
		l.Equal("dialers", d.Recent(time.Now()), "[1 2 4 5 6 7 8 9 10 11 12 13 14 15 16 3]")
		l.Sleep(protocol.DialledByWindow - 1)
		l.Equal("later", d.Recent(time.Now()), "[3]")
	})
}

func TestRefusedPeersAreAddedAndListedConcurrently(t *testing.T) {
	var d Refused
	var all sync.WaitGroup
	all.Go(func() { d.Add("a") })
	all.Go(func() { d.Add("b") })
	all.Go(func() { d.Recent(time.Now()) })
	if all.Wait(); len(d.latest) != 2 {
		t.Errorf("the dialers are %v", d.latest)
	}
}
