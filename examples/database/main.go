// Database replicates a bbolt database across three servers. The database may be far larger than memory, and a
// server does not have to read it in when it restarts.
//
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
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"math"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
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

type options struct {
	service          service.Config
	metrics, backups string
	backupEvery      time.Duration
}

func main() {
	var o options
	id := flag.Int("id", 1, "this server's place among the members, from 1")
	members := flag.String("members", "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403", "the client addresses of all servers")
	flag.StringVar(&o.backups, "backups", "backups", "a shared folder, or s3://BUCKET/PREFIX")
	flag.DurationVar(&o.backupEvery, "backup-every", time.Hour, "the interval of backups")
	flag.StringVar(&o.service.Restore, "restore", "", "a backup with which a new cluster begins")
	flag.Parse()
	o.service.Members = strings.Split(*members, ",")
	if *id < 1 || *id > len(o.service.Members) {
		log.Fatalf("-id must be from 1 to %d", len(o.service.Members))
	}
	o.service.Address, o.metrics = o.service.Members[*id-1], fmt.Sprint("127.0.0.1:", 7500+*id)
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
	machine, err := store.Open(filepath.Join(o.service.Server.Directory, "database")) // It belongs to this member.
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
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		err = errors.Join(err, s.Close(closing))
	}()
	schedule, err := backup.NewSchedule(s, &backup.Config{To: o.backups, Every: o.backupEvery})
	if err != nil {
		return err
	}
	metrics, err := admin.New(&admin.Config{
		Server: s.Server(), StatusAt: s.StatusAt, RecorderAt: s.RecorderAt,
		Address: o.metrics, Collectors: []prometheus.Collector{schedule},
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, metrics.Close(context.WithoutCancel(ctx))) }()
	ctx, stop := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer stop()
	tasks.Go(func() { schedule.Run(ctx) })
	_, _ = s.Server().Applied(ctx, math.MaxUint64) // It returns when either has ended, and Close tells why.
	return nil
}
