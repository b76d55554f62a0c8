package guard

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/ratelog"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// A Guard stands where requests come in, and has each decided before it is served or forwarded. So no request
// carries a name: a forwarded one has the certificate of its server, which is an operator's. The zero value admits all.
type Guard struct {
	operators []string     // empty: every client is one
	file      *access.File // nil: there are no rules
	logger    *slog.Logger
	problems  *problems.List
	cluster   func() uint64 // by which a client tells that a refusal comes from another cluster

	causes                 failures.Causes
	refusals               atomic.Uint64
	refusalLog, requestLog ratelog.Logger

	mutex   sync.Mutex
	rules   *access.Rules
	permits map[*Permit]struct{}
}

const (
	// RulesInterval is how often the file is read. A change takes effect within two.
	RulesInterval = time.Second
	// operatorLogInterval is for how long the repetitions of an operator's request are not logged.
	operatorLogInterval = 10 * time.Second
)

// A Config has all that a [Guard] uses.
type Config struct {
	Operators []string
	File      *access.File  // nil: there are no rules
	Rules     *access.Rules // that the file had when it was opened
	Cluster   func() uint64
	Logger    *slog.Logger
	Problems  *problems.List
	Causes    failures.Causes
}

// New puts the first rules in force. The caller calls [Guard.FollowFile].
func New(c *Config) *Guard {
	g := &Guard{
		operators: c.Operators, file: c.File, cluster: c.Cluster, logger: c.Logger, problems: c.Problems, causes: c.Causes,
		permits: map[*Permit]struct{}{},
	}
	if g.HasRules() {
		g.enforce(c.Rules)
	}
	return g
}

// HasRules reports whether the server has a file of rules.
func (g *Guard) HasRules() bool { return g.file != nil }

// FollowFile puts changed rules in force, until the context ends.
func (g *Guard) FollowFile(ctx context.Context) {
	if g.file == nil {
		return
	}
	for g.reportEmptiness(); poll.Pause(ctx, RulesInterval) == nil; g.reportEmptiness() {
		if changed, rules, err := g.file.Poll(); changed {
			g.problems.Update(problems.BadRules, "", err)
			if err == nil {
				g.enforce(rules)
			}
		}
	}
}

// reportEmptiness lists a file without rules. That is valid, but it is also what a failed write leaves.
func (g *Guard) reportEmptiness() {
	if g.inForce().Count() == 0 {
		g.problems.Set(problems.EmptyRules, "")
	} else {
		g.problems.Clear(problems.EmptyRules, "")
	}
}

// inForce returns the rules, or nil.
func (g *Guard) inForce() *access.Rules {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return g.rules
}

// Checksum returns the checksum of the rules in force, or empty.
func (g *Guard) Checksum() string {
	if rules := g.inForce(); rules != nil {
		return rules.Checksum()
	}
	return ""
}

func (g *Guard) enforce(rules *access.Rules) {
	g.mutex.Lock()
	g.rules = rules
	open := slices.Collect(maps.Keys(g.permits))
	g.mutex.Unlock()
	for _, p := range open {
		p.review(rules.Of(p.names...))
	}
	g.logger.Info("access rules are in force", "rules", rules.Count(), "checksum", rules.Checksum())
}

// Admit decides who may begin a call. If rules limit the caller, the returned context has a [Permit], which must be
// closed.
func (g *Guard) Admit(
	ctx context.Context, caller *x509.Certificate, call string, allowed Audience,
) (context.Context, error) {
	switch {
	case len(g.operators) == 0, allowed == AnyClient, allowed != operatorsOnly && g.file == nil:
		return ctx, nil
	case access.IsOperator(caller, g.operators), g.file == nil && access.CoversOperator(caller, g.operators):
		return ctx, nil
	case allowed == operatorsOnly:
		return ctx, g.refuseNonOperator(caller, call)
	}
	p := &Permit{guard: g, names: access.NamesOf(caller)}
	g.mutex.Lock()
	defer g.mutex.Unlock()
	p.rights = g.rules.Of(p.names...)
	if !p.rights.Any() {
		return ctx, p.refuse(lacksAnyRule)
	}
	ctx, p.cancel = context.WithCancel(context.WithValue(ctx, permitKey{}, p))
	g.permits[p] = struct{}{}
	return ctx, nil
}

func (g *Guard) refuseNonOperator(caller *x509.Certificate, call string) error {
	owner := "an unknown owner"
	if caller != nil {
		owner = caller.Subject.String()
	}
	g.noteRefusal(access.NamesOf(caller), "only operators may call "+call)
	return apierror.New(protocol.NotOperator,
		fmt.Sprintf("only operators may call %s, and the client's certificate belongs to %s: "+
			"use an operator's certificate, or add one of this certificate's names to the setting operators of all servers", call, owner),
		"certificate", owner)
}

// noteRefusal counts and logs a refusal. The cause must name no key, since logs have none.
func (g *Guard) noteRefusal(names []string, cause string) {
	g.refusals.Add(1)
	g.causes.Note(recording.NotAllowed)
	g.refusalLog.Warn(g.logger, "a request was not allowed", firstName(names), errors.New(cause))
}

// noteOperator logs a request that only operators may make.
func (g *Guard) noteOperator(ctx context.Context, caller *x509.Certificate, call string, request any) {
	name, member := firstName(access.NamesOf(caller)), uint32(0)
	switch r := request.(type) {
	case *api.TransferRequest:
		member = r.GetTo()
	case interface{ GetId() uint32 }:
		member = r.GetId()
	}
	if len(g.operators) > 0 && g.requestLog.Admits(fmt.Sprintln(name, call, member), operatorLogInterval) {
		g.logger.InfoContext(ctx, "an operator has made a request", "from", name, "call", call, "member", member)
	}
}

func firstName(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return names[0]
}

// Describe adds to a status.
func (g *Guard) Describe(status *api.StatusResponse) {
	status.AccessRefusals = g.refusals.Load()
	if rules := g.inForce(); rules != nil {
		status.Settings[protocol.AccessSetting], status.AccessRules = rules.Checksum(), uint32(rules.Count())
	}
}
