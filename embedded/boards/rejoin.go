//go:build unix

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/raft"
)

// restart switches a board on again. A board that kept its identity resumes;
// one that lost its log is added as a new member.
func (f *fleet) restart(ctx context.Context, b *board) error {
	if err := f.switchOn(ctx, b); err != nil {
		return err
	}
	s, err := f.status(ctx, b)
	if err != nil || s.self == b.member() {
		return err
	}
	if s.self != "0/0" {
		return verdict.FindingError(fmt.Sprintf("%v was member %s but restarted as %s", b, b.member(), s.self))
	}
	return f.replaceMember(ctx, b)
}

// replaceMember replaces a member that lost its log by a new incarnation with
// the same ID. The old one is removed first, because a configuration holds
// only seven members.
func (f *fleet) replaceMember(ctx context.Context, b *board) error {
	f.events.printf("%v is admitted again", b)
	b.incarnation = f.random.Uint32()
	if err := f.mustExecute(ctx, b, fmt.Sprintf("join %x %s", f.cluster, b.member())); err != nil {
		return err
	}
	var others []string
	for _, other := range f.boards {
		if other != b {
			others = append(others, other.member())
		}
	}
	for _, learner := range []string{"", "+" + b.member(), b.member()} {
		if err := f.change(ctx, strings.Join(append(slices.Clone(others), learner), " ")); err != nil {
			return err
		}
	}
	return nil
}

// change requests a configuration from the current leader until it is
// committed.
func (f *fleet) change(ctx context.Context, members string) error {
	return f.until(ctx, "the configuration did not change to "+members, func() (bool, error) {
		leader := f.elections.latest().leader
		if leader == 0 || f.boards[leader-1].line.Load() == nil {
			return false, nil
		}
		b := f.boards[leader-1]
		s, err := f.status(ctx, b)
		if err != nil || s.role != raft.Leader.String() || !s.settled {
			return false, err
		}
		if s.members() == sorted(strings.Fields(members)) {
			return true, nil
		}
		_, err = f.execute(ctx, b, "change "+members)
		return false, err
	})
}

// members formats the configuration as arguments of the shell's change
// command.
func (s *status) members() string {
	all := strings.Split(s.voters, ",")
	if s.learners != "" {
		for learner := range strings.SplitSeq(s.learners, ",") {
			all = append(all, "+"+learner)
		}
	}
	return sorted(all)
}

func sorted(members []string) string {
	slices.Sort(members)
	return strings.Join(members, " ")
}
