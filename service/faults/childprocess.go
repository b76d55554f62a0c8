//go:build linux

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
)

// configVariable is set for processes that are to run as a server. It holds a serverConfig in JSON.
const configVariable = "DRIFTLESS_FAULTS_SERVER"

// A serverConfig describes the server that a process is to run.
type serverConfig struct {
	Directory     string
	Address       string // to listen on for peers
	ClientAddress string
	settings
}

// settings are the part of a serverConfig that the cluster of processes does not know.
type settings struct {
	Advertise       string // the address for peers; empty: the one that it listens on
	Peers           map[raft.ID]string
	ElectionTimeout time.Duration
	SegmentBytes    uint32
	Entries         uint32 // the most of the log: the server takes a snapshot when it is half full
	JournalBytes    int64
}

// What a process logs besides the server's events.
const (
	eventReady  = "ready"
	eventEnded  = "ended"
	eventHeap   = "heap"
	measureHeap = "heap\n" // asked for on its standard input
)

// runAsServer runs a server and ends the process, if the process was started for that.
func runAsServer() {
	text := os.Getenv(configVariable)
	if text == "" {
		return
	}
	logger := slog.New(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	var o serverConfig
	err := json.Unmarshal([]byte(text), &o)
	if err == nil {
		err = o.serve(logger)
	}
	if err != nil {
		logger.Error(eventEnded, "error", err.Error())
		os.Exit(verdict.ExitFailed)
	}
	logger.Info(eventEnded)
	os.Exit(verdict.ExitPassed)
}

// serve runs the server until it fails or receives SIGTERM.
func (o *serverConfig) serve(logger *slog.Logger) error {
	s, err := service.New(&service.Config{
		Address: o.ClientAddress,
		Server: server.Config{
			Directory: o.Directory, Address: o.Address, Advertise: o.Advertise, Peers: o.Peers, ElectionTimeout: o.ElectionTimeout, LeaseReads: true,
			TrustVMClock: true,
			Storage:      wal.Options{SegmentBytes: o.SegmentBytes, Entries: o.Entries}, JournalBytes: o.JournalBytes, Logger: logger,
		},
	})
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go handleInput(logger)
	defer context.AfterFunc(ctx, func() {
		limited, cancel := context.WithTimeout(context.Background(), 10*o.ElectionTimeout)
		defer cancel()
		_ = s.Close(limited) // Wait says why
	})()
	logger.Info(eventReady)
	return errors.Join(s.Wait(), s.Close(ctx))
}

// handleInput measures the heap for each line of input, and ends the process when its parent has ended.
func handleInput(logger *slog.Logger) {
	for in := bufio.NewReader(os.Stdin); ; {
		if _, err := in.ReadString('\n'); err != nil {
			if errors.Is(err, io.EOF) {
				os.Exit(verdict.ExitBroken)
			}
			return
		}
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		logger.Info(eventHeap, "live", m.HeapAlloc, "system", m.Sys)
	}
}
