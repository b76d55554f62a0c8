package soak

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// newOperator returns an operator who runs a program. The calendar counts the commands that are repeated.
func (r *run) newOperator(program string) *proccluster.Operator {
	return &proccluster.Operator{
		Program:      program,
		Home:         r.processes.Folder,
		Environment:  r.Environment,
		CommandTime:  3 * proccluster.Timeout,
		ClusterFlags: []string{"--timeout", proccluster.Timeout.String()},
		Watched:      r.processes.Servers,
		Failed:       func(subcommand string) { r.clients.count("cluster " + subcommand) },
	}
}

// retry repeats an attempt until it succeeds, as long as no server has crashed.
func (r *run) retry(ctx context.Context, attempt func() error) error {
	return proccluster.Retry(ctx, r.processes.Servers, attempt)
}

// cluster runs a subcommand of `driftless cluster` until it succeeds.
func (r *run) cluster(ctx context.Context, words ...string) error {
	_, err := r.operator.Cluster(ctx, words...)
	return err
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
		out, err := r.operator.Run(ctx, "cluster", "status", "--json")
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
			if _, err := proccluster.Status(ctx, r.client.Load(), n.ClientAddress); err != nil {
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
	if _, err := r.operator.Run(ctx, append(add, known.Servers...)...); err != nil {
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
		words = append(words, n.Argument())
	}
	if err := r.awaitListening(ctx, r.nodes...); err != nil {
		return err
	}
	return r.cluster(ctx, words...)
}
