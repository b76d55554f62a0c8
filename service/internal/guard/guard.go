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
	"github.com/driftless-raft/driftless/internal/logging"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// A Guard authorizes each request where it enters the server, before the request is served or forwarded. So a forwarded
// request need not carry its client's name: it has the certificate of the forwarding server, which is an operator's.
//
// The zero Guard admits every caller. A Guard is safe for concurrent use.
type Guard struct {
	// operators is empty if every client is an operator.
	operators []string
	// file is nil if the server has no access rules.
	file     *access.File
	logger   *slog.Logger
	problems *problems.List
	// cluster supplies the cluster ID for refusals, so that a client can tell that it has reached another cluster.
	cluster func() uint64

	causes                 failures.Causes
	refusals               atomic.Uint64
	refusalLog, requestLog logging.RateLimited

	mutex sync.Mutex
	rules *access.Rules
	// permits holds the permits of the calls in progress, which are reviewed when the access rules change.
	permits map[*Permit]struct{}
}

// operatorLogInterval is how long repetitions of an operator's request are left out of the log.
const operatorLogInterval = 10 * time.Second

// A Config holds the dependencies and settings of a [Guard].
type Config struct {
	// Operators holds the certificate names of the operators. If it is empty, every client is an operator, and no
	// access rule limits any client.
	Operators []string
	// File is the file of access rules, or nil if the server has none.
	File *access.File
	// Rules holds the access rules that File had when it was opened.
	Rules *access.Rules
	// Cluster returns this server's cluster ID.
	Cluster  func() uint64
	Logger   *slog.Logger
	Problems *problems.List
	Causes   failures.Causes
}

// New returns a guard that enforces [Config.Rules]. The caller must run [Guard.FollowFile] for later changes of the
// file to take effect.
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

// HasRules reports whether the server has a file of access rules, even if that file is empty.
func (g *Guard) HasRules() bool { return g.file != nil }

// FollowFile polls the file of access rules and enforces each change, until the context ends. If the file becomes
// invalid or unreadable, the last valid access rules stay in force, and a problem is reported. FollowFile returns at
// once if the server has no such file.
func (g *Guard) FollowFile(ctx context.Context) {
	if g.file == nil {
		return
	}
	for g.reportEmptiness(); poll.Pause(ctx, access.PollInterval) == nil; g.reportEmptiness() {
		if changed, rules, err := g.file.Poll(); changed {
			g.problems.Update(problems.BadRules, "", err)
			if err == nil {
				g.enforce(rules)
			}
		}
	}
}

// reportEmptiness reports a problem while no access rule is in force. An empty file is valid, but it is also what a
// failed write leaves behind.
func (g *Guard) reportEmptiness() {
	if g.inForce().Count() == 0 {
		g.problems.Set(problems.EmptyRules, "")
	} else {
		g.problems.Clear(problems.EmptyRules, "")
	}
}

// inForce returns the current access rules, or nil if the server has no file of access rules.
func (g *Guard) inForce() *access.Rules {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return g.rules
}

// Checksum returns the checksum of the current access rules, or "" if the server has no file of access rules.
func (g *Guard) Checksum() string {
	if rules := g.inForce(); rules != nil {
		return rules.Checksum()
	}
	return ""
}

// enforce replaces the access rules, and reviews the calls in progress. No call escapes the change, because Admit looks
// up a caller's rights and registers its permit under the same mutex.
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

// Admit decides whether a caller may begin a call that is open to the given audience. The certificate is nil if the
// caller has none, and call is the name that errors and the log use. A refusal has the reason [protocol.NotOperator] or
// [protocol.NotAllowed].
//
// If access rules limit the caller, the returned context has a [Permit], and ends when that permit is revoked. The
// permit must be closed after the call. For the audience [ByRequest], the request must also pass [Permit.Allow].
func (g *Guard) Admit(
	ctx context.Context, caller *x509.Certificate, call string, allowed Audience,
) (context.Context, error) {
	switch {
	case len(g.operators) == 0, allowed == AnyClient, allowed != operatorsOnly && g.file == nil:
		return ctx, nil
	case access.IsOperator(caller, g.operators):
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

// noteRefusal counts and logs a refusal. The cause must not name a key, because keys never appear in the log.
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

// Describe adds the number of refusals to a status and, if the server has access rules, their number and checksum. The
// status must have a map of settings already.
func (g *Guard) Describe(status *api.StatusResponse) {
	status.AccessRefusals = g.refusals.Load()
	if rules := g.inForce(); rules != nil {
		status.Settings[protocol.AccessSetting], status.AccessRules = rules.Checksum(), uint32(rules.Count())
	}
}
