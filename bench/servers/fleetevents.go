package servers

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// A fleetEvent is trouble at the servers.
type fleetEvent struct {
	// disturb returns when the event is due to end. It leaves servers paused or down, for [fleet.revive].
	disturb func(*fleet, context.Context) error
	// staysDown says that the clients have to recover without those servers.
	staysDown bool
}

var fleetEvents = map[string]fleetEvent{
	"pause":   {disturb: (*fleet).pauseAll},
	"crash":   {disturb: (*fleet).crashLeader, staysDown: true},
	"restart": {disturb: (*fleet).restartInTurn},
	"outage":  {disturb: (*fleet).loseQuorum},
}

func (f *fleet) pauseAll(ctx context.Context) error {
	for _, p := range f.processes {
		if err := p.freeze(); err != nil {
			return err
		}
	}
	return sleep(ctx, f.options.Pause)
}

func (f *fleet) crashLeader(ctx context.Context) error {
	servers, err := f.leaderLast(ctx)
	if err != nil {
		return err
	}
	return servers[nodes-1].kill()
}

// restartInTurn stops each server in good order, and the leader last.
func (f *fleet) restartInTurn(ctx context.Context) error {
	servers, err := f.leaderLast(ctx)
	if err != nil {
		return err
	}
	for _, p := range servers[:nodes-1] {
		if err := errors.Join(p.stop(), p.start()); err != nil {
			return err
		}
		if _, err := f.leaderLast(ctx); err != nil {
			return err
		}
		if err := sleep(ctx, f.options.RestartWait); err != nil {
			return err
		}
	}
	return servers[nodes-1].stop()
}

// loseQuorum kills the leader and a follower.
func (f *fleet) loseQuorum(ctx context.Context) error {
	servers, err := f.leaderLast(ctx)
	if err != nil {
		return err
	}
	return errors.Join(servers[1].kill(), servers[2].kill(), sleep(ctx, f.options.Outage))
}

// revive starts the servers that are down, and resumes those that are paused.
func (f *fleet) revive() (err error) {
	for _, p := range f.processes {
		if p.command.ProcessState != nil {
			err = errors.Join(err, p.start())
		} else {
			err = errors.Join(err, p.thaw())
		}
	}
	return err
}

// leaderLast returns the servers, the leader last, once all of them have started and are in the leader's term.
func (f *fleet) leaderLast(ctx context.Context) ([]*process, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	defer context.AfterFunc(ctx, f.killAll)() // A question to a node has no deadline, but it fails when the node ends.
	for {
		leader, agreed, err := leaderAmong(f.processes)
		if leader != nil && agreed {
			followers := slices.DeleteFunc(slices.Clone(f.processes), func(p *process) bool { return p == leader })
			return append(followers, leader), nil
		}
		if err := errors.Join(err, sleep(ctx, heartbeat)); err != nil {
			return nil, fmt.Errorf("the servers agree on no leader: %w", err)
		}
	}
}
