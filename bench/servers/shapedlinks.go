package servers

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// proxiedVariable is set for nodes whose address for peers is that of a proxy.
const proxiedVariable = "DRIFTLESS_BENCH_PROXIED"

// behindProxy returns the address at which a node listens if a proxy has its own.
func behindProxy(address string) string {
	return strings.Replace(address, "127.0.0.1:", "127.0.0.2:", 1)
}

// shapedLinks are proxies in front of the nodes' ports for peers.
type shapedLinks struct {
	cluster *cluster
	tasks   sync.WaitGroup

	mutex sync.Mutex
	links [nodes][nodes]shapedLink // by sender and receiver
}

// A shapedLink is one direction between two nodes, which all their connections share.
type shapedLink struct {
	delay, byteTime time.Duration
	freeAt          time.Time
}

// listen runs the proxies until the context ends.
func (s *shapedLinks) listen(ctx context.Context) error {
	for to, address := range s.cluster.peers {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { _ = listener.Close() })
		s.tasks.Go(func() {
			for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
				s.tasks.Go(func() { s.connect(ctx, near, to) })
			}
		})
	}
	return nil
}

func (s *shapedLinks) connect(ctx context.Context, near net.Conn, to int) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	context.AfterFunc(ctx, func() { _ = near.Close() })
	from := s.ownerOf(near.RemoteAddr())
	far, err := net.Dial("tcp", behindProxy(s.cluster.peers[to]))
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = far.Close() })
	if from >= 0 {
		s.tasks.Go(func() { s.carry(far, near, &s.links[to][from]); end() })
		s.carry(near, far, &s.links[from][to])
	}
}

// ownerOf returns the node that has dialled from an address, or -1.
func (s *shapedLinks) ownerOf(address net.Addr) int {
	local, _ := address.(*net.TCPAddr)
	table, _ := os.ReadFile("/proc/net/tcp") // Without it no connection works, and no leader is found.
	sockets := map[string]bool{}
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", local.Port)) {
			sockets["socket:["+fields[9]+"]"] = true
		}
	}
	for node, p := range s.cluster.processes {
		files, _ := filepath.Glob(p.file("fd/*"))
		for _, file := range files {
			if target, _ := os.Readlink(file); sockets[target] {
				return node
			}
		}
	}
	return -1
}

// carry copies one direction of a connection.
func (s *shapedLinks) carry(from, to net.Conn, link *shapedLink) {
	type packet struct {
		bytes     []byte
		arrivesAt time.Time
	}
	packets := make(chan packet, 4096)
	defer close(packets)
	s.tasks.Go(func() {
		for p := range packets {
			time.Sleep(time.Until(p.arrivesAt))
			_, _ = to.Write(p.bytes) // The other direction notices a failure.
		}
	})
	for buffer := make([]byte, 8<<10); ; {
		count, err := from.Read(buffer)
		if err != nil {
			return
		}
		s.mutex.Lock()
		sentAt := time.Now().Add(max(0, time.Until(link.freeAt)) + time.Duration(count)*link.byteTime)
		link.freeAt = sentAt
		arrivesAt := sentAt.Add(link.delay)
		s.mutex.Unlock()
		packets <- packet{append([]byte(nil), buffer[:count]...), arrivesAt}
		time.Sleep(time.Until(sentAt) - 10*time.Millisecond) // It reads a little ahead, so that the link stays busy.
	}
}

// shape changes all links from and to a node.
func (s *shapedLinks) shape(node int, to shapedLink) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for other := range nodes {
		s.links[node][other], s.links[other][node] = to, to
	}
}
