// Counter replicates a number across three processes. You can increment the number through any of the processes, and
// it survives the loss of any one of them.
//
//	go run ./examples/counter -id 1 -found 4711 &
//	go run ./examples/counter -id 2 -found 4711 &
//	go run ./examples/counter -id 3 -found 4711 &
//	curl -L -X POST localhost:8301/    # 1
//	curl localhost:8302/               # 1
//
// A POST that fails may still have incremented the counter, so a retry can count twice. Package service prevents
// such duplicates with client sessions.
//
// The -found flag bootstraps the cluster. Its value is a cluster ID of your choice, which must be the same for all
// three processes. Pass the flag only on the first start, since a restart does not need it.
//
// Never pass -found to a process that has lost its data directory. That process has also forgotten its vote, so the
// cluster could lose increments. This example cannot bring such a process back into the cluster, but the application
// in docs/embed/first-program.md can.
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

const members = 3

func main() {
	id := flag.Uint("id", 1, "member ID: 1, 2 or 3")
	clusterID := flag.Uint64("found", 0, "ID of a new cluster, the same for all members; first start only, never after a lost directory")
	directory := flag.String("directory", "", "data directory (default counter-ID)")
	flag.Parse()
	if *directory == "" {
		*directory = fmt.Sprintf("counter-%d", *id)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, raft.ID(*id), *clusterID, *directory); err != nil {
		fmt.Fprintln(os.Stderr, "counter:", err)
		os.Exit(1)
	}
}

// address returns a member's peer or client address.
func address(base int, id raft.ID) string { return fmt.Sprintf("127.0.0.1:%d", base+int(id)) }

// run serves until the context ends or the server fails.
func run(ctx context.Context, id raft.ID, clusterID uint64, directory string) error {
	peers := map[raft.ID]string{}
	for peer := raft.ID(1); peer <= members; peer++ {
		peers[peer] = address(7300, peer)
	}
	machine := new(counter)
	s, err := server.New(&server.Config{
		Directory: directory, Address: address(7300, id), ClientAddress: address(8300, id), Peers: peers,
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)).With("server", id),
	}, machine)
	if err != nil {
		return err
	}
	if clusterID != 0 {
		if err := s.Bootstrap(ctx, identity(id, clusterID), initialMembers(clusterID)); err != nil {
			return errors.Join(err, s.Close(ctx))
		}
	}
	web := &http.Server{Addr: address(8300, id), Handler: &handler{s, machine}, ReadHeaderTimeout: time.Second}
	defer context.AfterFunc(ctx, func() { _ = web.Close() })()
	go func() {
		_ = s.Wait()
		_ = web.Close()
	}()
	if err := web.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return errors.Join(err, s.Close(ctx))
	}
	shutdown, cancel := context.WithTimeout(context.Background(), time.Second) // time to transfer leadership
	defer cancel()
	return s.Close(shutdown)
}

// identity returns an initial member's identity. A member that loses its
// directory needs a new incarnation.
func identity(id raft.ID, clusterID uint64) *raft.Identity {
	return &raft.Identity{Cluster: clusterID, Self: raft.Member{ID: id, Incarnation: uint32(clusterID)}}
}

func initialMembers(clusterID uint64) *raft.Configuration {
	c := &raft.Configuration{Voters: 1<<members - 1}
	for slot := range members {
		c.Members[slot] = identity(raft.ID(slot+1), clusterID).Self
	}
	return c
}

// A handler returns the counter on GET and increments it on POST.
type handler struct {
	server  *server.Server
	machine *counter
}

// ServeHTTP implements [http.Handler].
func (p *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var value uint64
	var err error
	switch r.Method {
	case http.MethodPost:
		var response []byte
		response, err = p.server.Propose(r.Context(), []byte("add"))
		if err == nil {
			value = binary.LittleEndian.Uint64(response)
		}
	case http.MethodGet, http.MethodHead:
		err = p.server.Read(r.Context(), raft.Linearizable, func() { value = p.machine.value })
	default: // the value would look like the response to a write
		w.Header().Set("Allow", "GET, HEAD, POST")
		http.Error(w, "use POST to count and GET to read, not "+r.Method, http.StatusMethodNotAllowed)
		return
	}
	var refused *server.Error
	switch {
	case err == nil:
		fmt.Fprintln(w, value)
	case errors.As(err, &refused) && !refused.Unknown && refused.LeaderAddress != "":
		http.Redirect(w, r, "http://"+refused.LeaderAddress+r.URL.Path, http.StatusTemporaryRedirect)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
