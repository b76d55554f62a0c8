// Counter replicates a number across three processes. You can increment the number through any of the processes, and
// it survives the loss of any one of them.
//
//	go run ./examples/counter -id 1 -bootstrap 4711 &
//	go run ./examples/counter -id 2 -bootstrap 4711 &
//	go run ./examples/counter -id 3 -bootstrap 4711 &
//	curl -L -X POST localhost:8301/    # 1
//	curl localhost:8302/               # 1
//
// A POST that fails may still have incremented the counter, so a retry can count twice. Package service prevents
// such duplicates with client sessions.
//
// The -bootstrap flag bootstraps the cluster. Its value is a cluster ID of your choice, which must be the same for all
// three processes. Pass the flag only on the first start, since a restart does not need it.
//
// Never pass -bootstrap to a process that has lost its data directory. That process has also forgotten its vote, so the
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

const (
	members     = 3
	peerPorts   = 7300 // Member 1 listens for its peers on port 7301, and so on.
	clientPorts = 8300 // Member 1 serves HTTP on port 8301, and so on.
)

// options holds the values of the command-line flags.
type options struct {
	id        uint
	clusterID uint64 // the value of -bootstrap, or 0 if this start does not bootstrap the cluster
	directory string
}

func parseFlags(arguments []string) options {
	var o options
	flags := flag.NewFlagSet("counter", flag.ExitOnError)
	flags.UintVar(&o.id, "id", 1, "member ID: 1, 2 or 3")
	flags.Uint64Var(&o.clusterID, "bootstrap", 0,
		"ID of a new cluster, the same for all members; first start only, never after a lost directory")
	flags.Uint64Var(&o.clusterID, "found", 0, "alias of -bootstrap")
	flags.StringVar(&o.directory, "directory", "", "data directory (default counter-ID)")
	_ = flags.Parse(arguments) // With ExitOnError, Parse exits instead of returning an error.
	if o.directory == "" {
		o.directory = fmt.Sprintf("counter-%d", o.id)
	}
	return o
}

func main() {
	o := parseFlags(os.Args[1:])
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, raft.ID(o.id), o.clusterID, o.directory); err != nil {
		fmt.Fprintln(os.Stderr, "counter:", err)
		os.Exit(1)
	}
}

// address returns a member's peer or client address, whose port is basePort plus the member's ID.
func address(basePort int, id raft.ID) string { return fmt.Sprintf("127.0.0.1:%d", basePort+int(id)) }

// run serves until the context ends or the server fails.
func run(ctx context.Context, id raft.ID, clusterID uint64, directory string) error {
	peers := map[raft.ID]string{}
	for peer := raft.ID(1); peer <= members; peer++ {
		peers[peer] = address(peerPorts, peer)
	}
	machine := new(counter)
	s, err := server.New(&server.Config{
		Directory:     directory,
		Address:       address(peerPorts, id),
		ClientAddress: address(clientPorts, id),
		Peers:         peers,
		Logger:        slog.New(slog.NewTextHandler(os.Stderr, nil)).With("server", id),
	}, machine)
	if err != nil {
		return err
	}
	if clusterID != 0 {
		if err := s.Bootstrap(ctx, identity(id, clusterID), initialMembers(clusterID)); err != nil {
			return errors.Join(err, s.Close(ctx))
		}
	}
	web := &http.Server{Addr: address(clientPorts, id), Handler: &handler{s, machine}, ReadHeaderTimeout: time.Second}
	// The web server stops when ctx is done or the Raft server has failed.
	detach := context.AfterFunc(ctx, func() { _ = web.Close() })
	defer detach()
	go func() {
		_ = s.Wait() // Close returns the same error below.
		_ = web.Close()
	}()
	if err := web.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return errors.Join(err, s.Close(ctx))
	}
	// A leader gets one second to transfer its leadership.
	shutdown, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return s.Close(shutdown)
}

// identity returns an initial member's identity. The incarnation distinguishes a member from earlier members with the
// same ID, so a member that has lost its directory would need a new incarnation.
func identity(id raft.ID, clusterID uint64) *raft.Identity {
	return &raft.Identity{Cluster: clusterID, Self: raft.Member{ID: id, Incarnation: uint32(clusterID)}}
}

// initialMembers returns the first configuration. Voters is a bit mask over Members, and here every member votes.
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
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var value uint64
	var err error
	switch r.Method {
	case http.MethodPost:
		var response []byte
		response, err = h.server.Propose(r.Context(), []byte("add"))
		if err == nil {
			value = binary.LittleEndian.Uint64(response)
		}
	case http.MethodGet, http.MethodHead:
		err = h.server.Read(r.Context(), raft.Linearizable, func() { value = h.machine.value })
	default: // Reject other methods, so that a client does not believe that its PUT has incremented the counter.
		w.Header().Set("Allow", "GET, HEAD, POST")
		http.Error(w, "use POST to count and GET to read, not "+r.Method, http.StatusMethodNotAllowed)
		return
	}
	var refused *server.Error
	switch {
	case err == nil:
		fmt.Fprintln(w, value)
	case errors.As(err, &refused) && !refused.Unknown && refused.LeaderAddress != "":
		// The request certainly had no effect, so the client can safely repeat it at the leader.
		http.Redirect(w, r, "http://"+refused.LeaderAddress+r.URL.Path, http.StatusTemporaryRedirect)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
