package soak

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/serverprocess"
)

// commandPause is the time between attempts at a command.
const commandPause = 500 * time.Millisecond

// execute runs a command once, and returns its output.
func (r *run) execute(ctx context.Context, program string, words ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*serverprocess.Timeout)
	defer cancel()
	command := exec.CommandContext(ctx, program, words...)
	command.Env = append(slices.Clip(r.Environment), "XDG_STATE_HOME="+r.folder) // the user's contexts stay as they are
	endWithParent(command)
	var complaint bytes.Buffer
	command.Stderr = &complaint
	out, err := command.Output()
	if wasInterrupted(err) {
		<-ctx.Done() // Ctrl-C has reached it before it had its own process group, and will end the run, too
	}
	if err != nil {
		return nil, fmt.Errorf("'driftless %s' fails with %w: %s", strings.Join(words, " "), err, bytes.TrimSpace(append(complaint.Bytes(), out...)))
	}
	return out, nil
}

// retry repeats an attempt for a minute, but at least three times, as long as no server has crashed.
func (r *run) retry(ctx context.Context, attempt func() error) error {
	for late, attempts := time.Now().Add(serverprocess.Timeout), 1; ; attempts++ {
		err := attempt()
		for _, n := range r.nodes {
			if crashed := n.checkRunning(); crashed != nil {
				return crashed
			}
		}
		if err == nil {
			return nil
		}
		if attempts >= 3 && time.Now().After(late) {
			return finding("stuck: %v", err)
		}
		if err := serverprocess.Sleep(ctx, commandPause); err != nil {
			return err
		}
	}
}

// cluster runs a subcommand of `driftless cluster` until it succeeds. The calendar counts the failures.
func (r *run) cluster(ctx context.Context, words ...string) error {
	return r.retry(ctx, func() error {
		_, err := r.execute(ctx, r.operator, slices.Concat([]string{"cluster"}, words, []string{"--timeout", serverprocess.Timeout.String()})...)
		if err != nil && ctx.Err() == nil {
			r.clients.count("cluster " + words[0])
		}
		return err
	})
}

// A status is the output of `cluster status`.
type status struct {
	Leader  int
	Release int
	Settled bool
	Servers []struct {
		ID          int
		Role, Part  string
		Applied     uint64
		DiffersFrom []int `json:"differs_from"`
	}
}

// checkHealthy returns an error unless three voters answer, have a leader and equal data, and have applied an index.
func (s *status) checkHealthy(index uint64) error {
	healthy := 0
	for _, one := range s.Servers {
		if one.Role != "" && one.Part == "voter" && one.Applied >= index && len(one.DiffersFrom) == 0 {
			healthy++
		}
	}
	if healthy != 3 || s.Leader == 0 || !s.Settled {
		return fmt.Errorf("the cluster does not become healthy, with equal data up to index %d: %+v", index, *s)
	}
	return nil
}

// awaitHealthy waits until `cluster status` shows that all servers answer and have caught up.
func (r *run) awaitHealthy(ctx context.Context) error {
	index := uint64(0)
	return r.retry(ctx, func() error {
		out, err := r.execute(ctx, r.operator, "cluster", "status", "--json")
		if err != nil {
			return err
		}
		r.status = status{}
		if err := json.Unmarshal(out, &r.status); err != nil {
			return err
		}
		for _, one := range r.status.Servers {
			if index == 0 && one.ID == r.status.Leader {
				index = one.Applied - min(one.Applied, 2*writers) // followers learn of the last commits a little later
			}
		}
		return r.status.checkHealthy(index)
	})
}

// awaitListening waits until servers accept connections. Commands refuse to wait for that.
func (r *run) awaitListening(ctx context.Context, nodes ...*node) error {
	return r.retry(ctx, func() error {
		for _, n := range nodes {
			if _, err := serverprocess.Status(ctx, r.client.Load(), n.clients); err != nil {
				return fmt.Errorf("server %d does not answer: %w", n.Number, err)
			}
		}
		return nil
	})
}

// connect gives the operator and the clients the present addresses and certificates.
func (r *run) connect(ctx context.Context) error {
	known := r.clientContext()
	add := []string{"context", "add", "soak", "--ca", known.CA, "--certificate", known.Certificate}
	if _, err := r.execute(ctx, r.operator, append(add, known.Servers...)...); err != nil {
		return err
	}
	security, err := known.TLS()
	if err != nil {
		return err
	}
	next, err := client.New(&client.Config{Servers: known.Servers, TLS: security})
	if err != nil {
		return err
	}
	if previous := r.client.Swap(next); previous != nil {
		return previous.Close()
	}
	return nil
}

// create starts all servers, which are empty, and runs a command that makes them a cluster.
func (r *run) create(ctx context.Context, words ...string) error {
	for _, n := range r.nodes {
		if err := r.start(n); err != nil {
			return err
		}
		words = append(words, n.member())
	}
	if err := r.awaitListening(ctx, r.nodes...); err != nil {
		return err
	}
	return r.cluster(ctx, words...)
}

// wasInterrupted reports whether a command has failed because of SIGINT.
func wasInterrupted(err error) bool {
	ended, is := errors.AsType[*exec.ExitError](err)
	if !is {
		return false
	}
	status, is := ended.Sys().(syscall.WaitStatus)
	return is && status.Signal() == syscall.SIGINT
}
