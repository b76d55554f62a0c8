package service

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
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/ratelog"
	"github.com/driftless-raft/driftless/internal/recording"
)

// An accessGuard stands where requests come in, and has each decided before it is served or forwarded. So no request
// carries a name: a forwarded one has the certificate of its server, which is an operator's. The zero value admits all.
type accessGuard struct {
	operators []string     // empty: every client is one
	file      *access.File // nil: there are no rules
	logger    *slog.Logger
	problems  *problems.List
	cluster   *atomic.Uint64 // by which a client tells that a refusal is that of a stranger

	recorder               refusalRecorder
	refusals               atomic.Uint64
	refusalLog, requestLog ratelog.Logger

	mutex   sync.Mutex
	rules   *access.Rules
	permits map[*permit]struct{}
}

const (
	// rulesInterval is how often the file is read. A change takes effect within two.
	rulesInterval = time.Second
	// operatorLogInterval is for how long the repetitions of an operator's request are not logged.
	operatorLogInterval = 10 * time.Second
)

var errRulesWithoutOperators = errors.New("service: Config.Access needs Config.Operators, with the servers' own names")

// open reads the first rules.
func (g *accessGuard) open(c *Config, cluster *atomic.Uint64) error {
	if g.operators, g.logger = c.Operators, c.Server.Logger; c.Access == "" {
		return nil
	}
	file, rules, err := access.Open(environment.Of(&c.Server).Files(), c.Access)
	if err != nil {
		return fmt.Errorf("service: Config.Access: %w", err)
	}
	g.file, g.cluster, g.permits = file, cluster, map[*permit]struct{}{}
	g.enforce(rules)
	return nil
}

// followFile puts changed rules in force, until the context ends.
func (g *accessGuard) followFile(ctx context.Context) {
	if g.file == nil {
		return
	}
	for g.reportEmptiness(); pause(ctx, rulesInterval) == nil; g.reportEmptiness() {
		if changed, rules, err := g.file.Poll(); changed {
			if g.problems.Update(problems.BadRules, "", err); err == nil {
				g.enforce(rules)
			}
		}
	}
}

// reportEmptiness lists a file without rules. That is valid, but it is also what a failed write leaves.
func (g *accessGuard) reportEmptiness() {
	if g.inForce().Count() == 0 {
		g.problems.Set(problems.EmptyRules, "")
	} else {
		g.problems.Clear(problems.EmptyRules, "")
	}
}

// inForce returns the rules, or nil.
func (g *accessGuard) inForce() *access.Rules {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return g.rules
}

// checksum is that of the rules in force, or empty.
func (g *accessGuard) checksum() string {
	if rules := g.inForce(); rules != nil {
		return rules.Checksum()
	}
	return ""
}

func (g *accessGuard) enforce(rules *access.Rules) {
	g.mutex.Lock()
	g.rules = rules
	open := slices.Collect(maps.Keys(g.permits))
	g.mutex.Unlock()
	for _, p := range open {
		p.review(rules.Of(p.names...))
	}
	g.logger.Info("access rules are in force", "rules", rules.Count(), "checksum", rules.Checksum())
}

// admit decides who may begin a call. If rules limit the caller, the returned context has a [permit], which must be
// closed.
func (g *accessGuard) admit(
	ctx context.Context, caller *x509.Certificate, call string, allowed audience,
) (context.Context, error) {
	switch {
	case len(g.operators) == 0, allowed == anyClient, allowed != operatorsOnly && g.file == nil:
		return ctx, nil
	case access.IsOperator(caller, g.operators), g.file == nil && access.CoversOperator(caller, g.operators):
		return ctx, nil
	case allowed == operatorsOnly:
		return ctx, g.refuseNonOperator(caller, call)
	}
	p := &permit{guard: g, names: access.NamesOf(caller)}
	g.mutex.Lock()
	defer g.mutex.Unlock()
	if p.rights = g.rules.Of(p.names...); !p.rights.Any() {
		return ctx, p.refuse(lacksAnyRule)
	}
	ctx, p.cancel = context.WithCancel(context.WithValue(ctx, permitKey{}, p))
	g.permits[p] = struct{}{}
	return ctx, nil
}

func (g *accessGuard) refuseNonOperator(caller *x509.Certificate, call string) error {
	owner := "an unknown owner"
	if caller != nil {
		owner = caller.Subject.String()
	}
	g.noteRefusal(access.NamesOf(caller), "only operators may call "+call)
	return refuse(protocol.NotOperator, fmt.Sprintf("only operators may call %s, and the client's certificate belongs to %s: "+
		"use an operator's, or add a name of this one to the setting operators of all servers", call, owner),
		"certificate", owner)
}

// noteRefusal counts and logs one. The cause must name no key, since logs have none.
func (g *accessGuard) noteRefusal(names []string, cause string) {
	g.refusals.Add(1)
	g.recorder.note(recording.NotAllowed)
	g.refusalLog.Warn(g.logger, "a request was not allowed", firstName(names), errors.New(cause))
}

// noteOperator logs a request that only operators may make.
func (g *accessGuard) noteOperator(ctx context.Context, caller *x509.Certificate, call string, request any) {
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

// describe adds to a status.
func (g *accessGuard) describe(status *api.StatusResponse) {
	status.AccessRefusals = g.refusals.Load()
	if rules := g.inForce(); rules != nil {
		status.Settings[protocol.AccessSetting], status.AccessRules = rules.Checksum(), uint32(rules.Count())
	}
}
