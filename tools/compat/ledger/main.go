// Command ledger is one server of an application with its own state machine and its own protocol for clients.
// tools/compat builds it with the previous release and with the working tree, so it uses only what the manual shows.
//
//	ledger ID DIRECTORY PEER-ADDRESS HTTP-ADDRESS
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/typed"
)

// A ledger is a list that only grows.
type ledger struct{ Entries []string }

// Apply appends an entry, and returns its position.
func (l *ledger) Apply(entry string) (int, error) {
	l.Entries = append(l.Entries, entry)
	return len(l.Entries) - 1, nil
}

// Query returns all entries.
func (l *ledger) Query(struct{}) ([]string, error) { return slices.Clone(l.Entries), nil }

func main() {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	machine := typed.New(&ledger{})
	config := &server.Config{
		JoinAs: idOf(os.Args[1]), Directory: os.Args[2], Address: os.Args[3], StableResponses: true, Logger: slog.Default(),
	}
	s, err := server.New(config, machine)
	must(err)
	listener, err := net.Listen("tcp", os.Args[4])
	must(err)
	go func() {
		must(http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if result, err := execute(s, machine, r); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				_ = json.NewEncoder(w).Encode(result) // A client that has left needs no response.
			}
		})))
	}()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go func() {
		<-signals
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		must(s.Close(ctx))
	}()
	slog.Info("serving")
	must(s.Wait())
}

func execute(s *server.Server, machine *typed.Machine, r *http.Request) (result any, err error) {
	switch ctx := r.Context(); r.URL.Path {
	case "/bootstrap":
		return nil, s.BootstrapAlone(ctx, idOf(r.FormValue("id")))
	case "/invite":
		return nil, s.Invite(ctx, idOf(r.FormValue("id")), r.FormValue("address"))
	case "/compact":
		return nil, s.Compact(ctx)
	case "/status":
		return s.Status(ctx)
	case "/append":
		response, err := s.Propose(ctx, []byte(strconv.Quote(r.FormValue("entry"))))
		if err != nil {
			return nil, err
		}
		return typed.Decode[int](response)
	case "/entries":
		var response []byte
		if err := s.Read(ctx, raft.Linearizable, func() { response = slices.Clone(machine.Query([]byte("{}"))) }); err != nil {
			return nil, err
		}
		return typed.Decode[[]string](response)
	}
	return nil, fmt.Errorf("there is no route %s", r.URL.Path)
}

func idOf(text string) raft.ID {
	id, err := strconv.ParseUint(text, 10, 32)
	must(err)
	return raft.ID(id)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
