// Scheduler starts jobs at regular intervals on the leader of a three-server cluster. No scheduled run is started
// twice.
//
//	for id in 1 2 3; do go run ./examples/scheduler -id $id & done
//	curl localhost:7401/v1/apply -d '{"Name": "report", "EverySeconds": 2}'
//	curl localhost:7402/v1/query -d '"report"'
//	curl localhost:7501/metrics
//
// If all three servers lose their data, start them in an empty directory and pass the newest backup with -restore.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/backup"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/typed"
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
	o.service.Server = server.Config{Directory: fmt.Sprint("scheduler-", *id), Logger: slog.Default()}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, &o, func(name string, run int) { fmt.Printf("run %d of %q\n", run, name) })
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run serves until the context ends or the server fails.
func run(ctx context.Context, o *options, start func(name string, run int)) (err error) {
	jobs := newJobs()
	o.service.Machine = typed.New(jobs)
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
	_ = s.Lead(ctx, func(ctx context.Context, term server.LeaderTerm) { // Close tells why it has ended.
		dispatch(ctx, s.Server(), term, jobs, start)
	})
	return nil
}

// dispatch starts the jobs during one term. Each run is in the log before it starts, so a deposed leader starts none
// that another has. If the leader fails in between, that run is left out.
func dispatch(ctx context.Context, s *server.Server, term server.LeaderTerm, jobs *Jobs, start func(string, int)) {
	for seen := raft.Index(0); ctx.Err() == nil; {
		name, due := "", time.Now().Add(time.Minute)
		err := s.Read(ctx, raft.Stale, func() { name, due = jobs.next(due) })
		if err == nil && !due.After(time.Now()) {
			var job Job
			job, err = claim(ctx, term, name)
			if err == nil {
				start(name, job.Runs)
			}
		}
		if err != nil {
			due = time.Now().Add(time.Second)
		}
		waiting, cancel := context.WithDeadline(ctx, due)
		seen, _ = s.Applied(waiting, seen) // A command may have added a job that is due sooner.
		cancel()
	}
}

func claim(ctx context.Context, term server.LeaderTerm, name string) (Job, error) {
	command, err := json.Marshal(Command{Name: name, StartAt: time.Now().Unix()})
	if err != nil {
		return Job{}, err
	}
	response, err := term.Propose(ctx, command)
	if err != nil {
		return Job{}, err
	}
	return typed.Decode[Job](response)
}
