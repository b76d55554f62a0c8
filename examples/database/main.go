// Database replicates a bbolt database across three servers. The database may be far larger than memory, and a
// server does not have to read it in when it restarts.
//
//	mkdir -p backups
//	for id in 1 2 3; do go run . -id $id & done
//	curl localhost:7401/v1/apply -d 'colour=blue'
//	curl localhost:7402/v1/query -d 'colour'
//	curl localhost:7501/metrics
//
// To replicate an existing database, copy the file to database-1/database/store.db and start server 1 as the only
// initial member. Start the other two servers without data. Once they have joined, restart server 1 without
// -members.
//
//	go run . -id 1 -members 127.0.0.1:7401 &
//	for id in 2 3; do go run . -id $id & done
//
// If all three servers lose their data, start them in an empty directory and pass the newest backup with -restore.
//
// This example is a module of its own. After you copy it, point the replace directive in go.mod at your clone of
// Driftless.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/backup"
	"github.com/driftless-raft/driftless/examples/database/store"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine"
)

// options holds the configuration of one server.
type options struct {
	service        service.Config
	metricsAddress string
	backups        string // the directory or S3 URL that receives the backups
	backupEvery    time.Duration
}

func main() {
	var o options
	id := flag.Int("id", 1, "this server's position in -members, starting at 1")
	members := flag.String("members", "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403", "the client addresses of all servers")
	flag.StringVar(&o.backups, "backups", "backups", "where to store backups: an existing directory, or s3://BUCKET/PREFIX")
	flag.DurationVar(&o.backupEvery, "backup-every", time.Hour, "the interval between backups")
	flag.StringVar(&o.service.Restore, "restore", "", "a backup from which to restore a new cluster")
	flag.Parse()
	o.service.Members = strings.Split(*members, ",")
	if *id < 1 || *id > len(o.service.Members) {
		log.Fatalf("-id must be from 1 to %d", len(o.service.Members))
	}
	o.service.Address = o.service.Members[*id-1]
	o.metricsAddress = fmt.Sprint("127.0.0.1:", 7500+*id)
	o.service.Server = server.Config{Directory: fmt.Sprint("database-", *id), Logger: slog.Default()}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, &o)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run serves until the context ends or the server fails.
func run(ctx context.Context, o *options) (err error) {
	// The database is inside the data directory, because the two must always be kept or discarded together.
	machine, err := store.Open(filepath.Join(o.service.Server.Directory, "database"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, machine.Close()) }()
	o.service.Machine = statemachine.Declared{Machine: statemachine.Adapt(machine), Database: machine}
	s, err := service.New(&o.service)
	if err != nil {
		return err
	}
	defer func() {
		// ctx is usually done by now, but a leader still needs time to transfer its leadership.
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		err = errors.Join(err, s.Close(closing))
	}()
	schedule, err := backup.NewSchedule(s, &backup.Config{To: o.backups, Every: o.backupEvery})
	if err != nil {
		return err
	}
	metrics, err := admin.New(&admin.Config{
		Server:     s.Server(),
		StatusAt:   s.StatusAt,
		RecorderAt: s.RecorderAt,
		Address:    o.metricsAddress,
		Collectors: []prometheus.Collector{schedule},
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, metrics.Close(context.WithoutCancel(ctx))) }()

	// Take backups until ctx is done or the server stops by itself, as it does after a disk failure.
	running, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_ = s.Wait() // The deferred call of Close returns the same error.
		stop()
	}()
	schedule.Run(running)
	return nil
}
