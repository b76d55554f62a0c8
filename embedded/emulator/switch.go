//go:build unix

package emulator

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// frameMax is the longest datagram that is taken: the longest frame and then some.
const frameMax = 2048

// A FaultPolicy returns a delay for each copy of a
// frame to deliver, or none to drop it. It is called from one goroutine.
type FaultPolicy func(from, to int) []time.Duration

// NoFaults lets every frame through, at once.
func NoFaults(int, int) []time.Duration { return noDelay[:] }

var noDelay [1]time.Duration

// A Watcher sees a frame that was sent, and how many copies of it are on their way. It must
// not keep the frame.
type Watcher func(from, to int, frame []byte, copies int)

// A Switch connects emulated boards. It forwards Ethernet frames by the last
// two bytes of the destination address, which are a board's number. Frames
// travel as Unix datagrams, as QEMU's `-netdev dgram` sends them. A [FaultPolicy]
// drops, duplicates or delays them.
type Switch struct {
	socket  *net.UnixConn
	boards  map[string]int // by the path of their sockets
	paths   map[int]string // socket paths by board number
	policy  atomic.Pointer[FaultPolicy]
	watcher atomic.Pointer[Watcher]
	ended   chan struct{}
	late    sync.WaitGroup // frames on their way

	forwarded, lost atomic.Uint64
}

// NewSwitch makes a switch whose own socket is at a path, for boards whose sockets will be
// at the given paths, by their numbers.
func NewSwitch(path string, boards map[int]string) (*Switch, error) {
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return nil, fmt.Errorf("the switch has no socket: %w", err)
	}
	s := &Switch{socket: socket, boards: map[string]int{}, paths: map[int]string{}, ended: make(chan struct{})}
	for number, at := range boards {
		s.boards[at] = number
		s.paths[number] = at
	}
	s.Set(NoFaults)
	go s.forward()
	return s, nil
}

// Set replaces the fault policy.
func (s *Switch) Set(w FaultPolicy) { s.policy.Store(&w) }

// Watch calls w for every frame between boards, from one goroutine.
func (s *Switch) Watch(w Watcher) { s.watcher.Store(&w) }

// Frames returns the number of copies delivered and of frames lost, either to
// the fault policy or because the receiver is off or not reading.
func (s *Switch) Frames() (forwarded, lost uint64) { return s.forwarded.Load(), s.lost.Load() }

// Close ends the switch. Frames on their way are lost.
func (s *Switch) Close() error {
	err := s.socket.Close()
	<-s.ended
	s.late.Wait()
	return err
}

// forward takes frames until the socket is closed.
func (s *Switch) forward() {
	defer close(s.ended)
	buffer := make([]byte, frameMax)
	for {
		length, from, err := s.socket.ReadFromUnix(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || length < 6 || from == nil {
			continue
		}
		sender, known := s.boards[from.Name]
		to := int(buffer[4])<<8 | int(buffer[5])
		address := s.paths[to]
		if !known || address == "" {
			s.lost.Add(1)
			continue
		}
		delays := (*s.policy.Load())(sender, to)
		if len(delays) == 0 {
			s.lost.Add(1)
		}
		if watcher := s.watcher.Load(); watcher != nil {
			(*watcher)(sender, to, buffer[:length], len(delays))
		}
		for _, delay := range delays {
			s.deliverAfter(address, buffer[:length], delay)
		}
	}
}

// deliverAfter delivers a frame after a delay, which may be zero.
func (s *Switch) deliverAfter(address string, frame []byte, delay time.Duration) {
	if delay == 0 {
		s.deliver(address, frame)
		return
	}
	later := append([]byte(nil), frame...)
	s.late.Add(1)
	time.AfterFunc(delay, func() {
		defer s.late.Done()
		s.deliver(address, later)
	})
}

// deliver sends a datagram without waiting: a board that is stopped, and takes none,
// must not stop the others.
func (s *Switch) deliver(address string, frame []byte) {
	raw, err := s.socket.SyscallConn()
	var refused error
	if err == nil {
		err = raw.Control(func(socket uintptr) {
			refused = syscall.Sendto(int(socket), frame, syscall.MSG_DONTWAIT, &syscall.SockaddrUnix{Name: address})
		})
	}
	if err != nil || refused != nil {
		s.lost.Add(1)
		return
	}
	s.forwarded.Add(1)
}
