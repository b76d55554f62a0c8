package peers

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/history"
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

// A singleListener has one connection, and is closed after it.
type singleListener struct {
	net.Listener
	connection net.Conn
	// closes is called when the listener is asked for a second connection.
	closes func()
}

func (l *singleListener) Accept() (net.Conn, error) {
	connection := l.connection
	if l.connection = nil; connection == nil {
		l.closes()
		return nil, net.ErrClosed
	}
	return connection, nil
}

func TestAnAcceptorDoesNotWaitForASilentPeerWhenItEnds(t *testing.T) {
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		near, far := net.Pipe()
		defer near.Close()
		ctx, cancel := context.WithCancel(l.T.Context())
		a := &Acceptor{Config: new(Config), Tasks: new(sync.WaitGroup)}
		a.Accept(ctx, &singleListener{connection: far, closes: cancel})
		a.Tasks.Wait()
		l.Equal("the virtual time until its goroutines have ended", time.Since(l.Begun), time.Duration(0))
	})
}

func TestAPeersLaterGenerationIsSavedWhileItsConnectionLasts(t *testing.T) {
	directory, err := datadir.Open(environment.Environment{}, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	a := &Acceptor{History: history.NewKeeper(directory, time.Second, problems.New(slog.Default())), Tasks: new(sync.WaitGroup)}
	a.Deliver = func(Arrival) {}
	from, want := handshakeOf(2), oldcopy.Generation{BootID: 5, Count: 2}
	err = errors.Join(
		a.History.Start(0, handshakeOf(1).Identity, new(raft.Node), true),
		a.updatePeerInfo(from, (&Info{Report: oldcopy.Report{Generation: want}}).Encode()),
	)
	a.Tasks.Wait()
	if got := history.Read(directory).RecordOf(from.Identity.Self).Generation; err != nil || got != want {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}
