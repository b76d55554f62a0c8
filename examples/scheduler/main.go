// Scheduler starts jobs at regular intervals on the leader of a three-server cluster. No scheduled run is started
// twice.
//
//	mkdir -p backups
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
	o.service.Server = server.Config{Directory: fmt.Sprint("scheduler-", *id), Logger: slog.Default()}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, &o, func(name string, run int) { fmt.Printf("run %d of %q\n", run, name) })
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run serves until the context ends or the server fails. While this server leads, run calls start for each run of a job.
func run(ctx context.Context, o *options, start func(name string, run int)) (err error) {
	jobs := newJobs()
	o.service.Machine = typed.New(jobs)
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

	running, stop := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer stop()
	tasks.Go(func() { schedule.Run(running) })

	err = s.Lead(running, func(ctx context.Context, term server.LeaderTerm) {
		d := dispatcher{server: s.Server(), term: term, jobs: jobs, start: start}
		d.run(ctx)
	})
	if ctx.Err() != nil {
		return nil // Lead always returns an error, but this shutdown was requested.
	}
	return err
}

// A dispatcher starts the jobs on the leader, during one term.
type dispatcher struct {
	server *server.Server
	term   server.LeaderTerm
	jobs   *Jobs
	start  func(name string, run int)
}

// run starts each job when it is due, until ctx is done.
func (d *dispatcher) run(ctx context.Context) {
	var applied raft.Index
	for ctx.Err() == nil {
		wakeAt, err := d.startDueJob(ctx)
		if err != nil && ctx.Err() == nil {
			slog.Warn("starting a job failed, and will be retried", "error", err)
			wakeAt = time.Now().Add(time.Second)
		}
		// Sleep until wakeAt or the next command, which may add a job that is due sooner. Applied fails if the deadline
		// has passed, ctx is done or the server has stopped, and none of these cases needs handling here.
		sleeping, cancel := context.WithDeadline(ctx, wakeAt)
		if index, err := d.server.Applied(sleeping, applied); err == nil {
			applied = index
		}
		cancel()
	}
}

// startDueJob starts the earliest job if that job is due, and returns the time at which to look at the jobs again.
func (d *dispatcher) startDueJob(ctx context.Context) (wakeAt time.Time, err error) {
	var name string
	var due time.Time
	// A stale read is enough, because Apply checks again that the job is due.
	err = d.server.Read(ctx, raft.Stale, func() { name, due = d.jobs.next(time.Now().Add(time.Minute)) })
	if err != nil {
		return time.Time{}, fmt.Errorf("reading the jobs: %w", err)
	}
	if due.After(time.Now()) {
		return due, nil
	}
	job, err := d.claim(ctx, name)
	if err != nil {
		return time.Time{}, fmt.Errorf("claiming a run of %q: %w", name, err)
	}
	d.start(name, job.Runs)
	return time.Now(), nil
}

// claim commits a command that records the next run of a job. The run starts only afterwards, so that a deposed leader
// and its successor can't both start it. If the leader crashes between the commit and the start, that run is skipped.
func (d *dispatcher) claim(ctx context.Context, name string) (Job, error) {
	command, err := json.Marshal(Command{Name: name, StartAt: time.Now().Unix()})
	if err != nil {
		return Job{}, err
	}
	response, err := d.term.Propose(ctx, command)
	if err != nil {
		return Job{}, err
	}
	return typed.Decode[Job](response)
}
