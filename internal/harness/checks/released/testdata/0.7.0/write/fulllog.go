package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/typed"
)

func init() { additions = append(additions, (*writer).fullLog) }

// An unsavableSum can't be saved once it exceeds 200, so that its log fills up.
type unsavableSum struct{ sum }

func (s *unsavableSum) MarshalJSON() ([]byte, error) {
	if s.Total > 200 {
		return nil, errors.New("the sum is too large")
	}
	return json.Marshal(s.sum)
}

func (s *unsavableSum) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &s.sum) }

// fullLog makes three servers of a typed state machine, whose logs of 256 entries accept no more commands.
func (w *writer) fullLog() {
	members := []string{clientsAt(1), clientsAt(2), clientsAt(3)}
	for i, address := range members {
		s, err := service.New(&service.Config{Address: address, Members: members, Machine: typed.New(&unsavableSum{}), Server: server.Config{
			Directory: w.path("full", fmt.Sprint(i+1)), Address: peersAt(i + 1), StableResponses: true,
			Storage: wal.Options{SegmentBytes: 4 << 20, Entries: 256}, JournalBytes: -1,
		}})
		check(err)
		defer func() { check(s.Close(context.Background())) }()
	}
	c, err := client.New(&client.Config{Servers: members})
	check(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	for total := 0; err == nil; total++ {
		save(w.path("full.json"), sum{Total: total})
		_, err = typed.Apply[int](ctx, c, 1)
	}
	if !strings.Contains(err.Error(), "full") {
		panic(err)
	}
}
