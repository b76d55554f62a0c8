// Counter is a program with replicated state: a number that any of three processes counts
// up, and that survives the loss of any one of them.
//
//	go run ./examples/counter -id 1 -found 4711 &
//	go run ./examples/counter -id 2 -found 4711 &
//	go run ./examples/counter -id 3 -found 4711 &
//	curl -L -X POST localhost:8301/    # 1
//	curl localhost:8302/               # 1
//
// The number after -found is made up, the same for all. It founds the cluster, once: a
// process that is started again needs no -found, and one whose directory is lost must not
// be given it, for it has forgotten whom it has voted for. How such a server comes back is
// said in docs/operating.md.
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
	id := flag.Uint("id", 1, "which of the three this is")
	found := flag.Uint64("found", 0, "a number made up for a new cluster, the same for all; only ever once")
	directory := flag.String("directory", "", "where its data is; by default counter-ID")
	flag.Parse()
	if *directory == "" {
		*directory = fmt.Sprintf("counter-%d", *id)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, raft.ID(*id), *found, *directory); err != nil {
		fmt.Fprintln(os.Stderr, "counter:", err)
		os.Exit(1)
	}
}

// address is where a member is found, by its peers or by clients.
func address(base int, id raft.ID) string { return fmt.Sprintf("127.0.0.1:%d", base+int(id)) }

// run serves until the context ends, or the server can't go on.
func run(ctx context.Context, id raft.ID, found uint64, directory string) error {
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
	if found != 0 {
		if err := s.Bootstrap(ctx, identity(id, found), founders(found)); err != nil {
			return errors.Join(err, s.Close(ctx))
		}
	}
	web := &http.Server{Addr: address(8300, id), Handler: &page{s, machine}, ReadHeaderTimeout: time.Second}
	defer context.AfterFunc(ctx, func() { _ = web.Close() })()
	go func() {
		_ = s.Wait()
		_ = web.Close()
	}()
	if err := web.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return errors.Join(err, s.Close(ctx))
	}
	farewell, cancel := context.WithTimeout(context.Background(), time.Second) // to hand leadership over
	defer cancel()
	return s.Close(farewell)
}

// identity says who a founder is. Its incarnation must be another if it ever loses its
// directory.
func identity(id raft.ID, found uint64) *raft.Identity {
	return &raft.Identity{Cluster: found, Self: raft.Member{ID: id, Incarnation: uint32(found)}}
}

func founders(found uint64) *raft.Configuration {
	c := &raft.Configuration{Voters: 1<<members - 1}
	for slot := range members {
		c.Members[slot] = identity(raft.ID(slot+1), found).Self
	}
	return c
}

// A page answers GET with the number and counts up for POST.
type page struct {
	server  *server.Server
	machine *counter
}

// ServeHTTP implements [http.Handler].
func (p *page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var value uint64
	var err error
	if r.Method == http.MethodPost {
		var response []byte
		if response, err = p.server.Propose(r.Context(), []byte("add")); err == nil {
			value = binary.LittleEndian.Uint64(response)
		}
	} else {
		err = p.server.Read(r.Context(), raft.Linearizable, func() { value = p.machine.value })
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
