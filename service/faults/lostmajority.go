//go:build linux

package main

import (
	"context"
	"errors"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// loseMajority kills a majority. The other servers can't serve requests, and must answer each with an error from the start.
func (e *experiment) loseMajority(ctx context.Context, leader *process, duration time.Duration) error {
	first := e.leaderOrOther(leader)
	most := append([]*process{first}, e.without(first)[:len(e.servers)/2]...)
	if err := kill(most...); err != nil {
		return err
	}
	for range 2 {
		if _, err := e.callAll(ctx, "", e.without(most...)...); err != nil {
			return err
		}
		if err := proccluster.Sleep(ctx, duration); err != nil {
			return err
		}
	}
	return nil
}

// killMajority kills a majority for a while.
func killMajority(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
	err := e.loseMajority(ctx, leader, duration)
	for _, p := range e.servers {
		if err == nil && p.Exited() == nil { // it was killed
			err = errors.Join(err, p.start(ctx))
		}
	}
	return err
}
