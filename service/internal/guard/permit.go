package guard

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// A Permit goes with a call of a caller whom rules limit. If new rules no longer allow the call, the permit is revoked,
// and the call's context ends. Operators and the server's own program have a nil permit, which allows all.
type Permit struct {
	guard  *Guard
	names  []string
	cancel context.CancelFunc

	mutex      sync.Mutex
	rights     access.Rights
	request    proto.Message // that was allowed, or nil
	isPipeline bool
	revoked    error
}

type permitKey struct{}

// PermitOf returns the permit that [Guard.Admit] has put into a context, or nil.
func PermitOf(ctx context.Context) *Permit {
	p, _ := ctx.Value(permitKey{}).(*Permit)
	return p
}

// Close follows the end of the call.
func (p *Permit) Close() {
	if p == nil {
		return
	}
	p.cancel()
	p.guard.mutex.Lock()
	defer p.guard.mutex.Unlock()
	delete(p.guard.permits, p)
}

// Allow decides the call's request, now and after each change of the rules.
func (p *Permit) Allow(request proto.Message) error {
	if p == nil {
		return nil
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.request = request
	p.revokeFor(lackOf(p.rights, p.request))
	return p.revoked
}

// sift decides some questions of a pipeline, and reuses their memory.
func (p *Permit) sift(questions []*api.Question) (allowed []*api.Question, refusals []*api.Answer) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.isPipeline = true
	allowed = slices.DeleteFunc(questions, func(q *api.Question) bool {
		lacking := lackOf(p.rights, requestOf(q))
		if lacking != nil {
			refusals = append(refusals, apierror.Answer(p.refuse(lacking)))
			refusals[len(refusals)-1].Number = q.GetNumber()
		}
		return lacking != nil
	})
	return allowed, refusals
}

// ErrRightsNarrowed ends a pipeline whose caller has lost a right. It has no reason, so that clients of all releases
// send their open requests again.
var ErrRightsNarrowed = status.Error(codes.Unavailable, "the caller has lost a right: open the pipeline again")

// review takes in new rights. A pipeline ends with the loss of any: its reads are looked up only when their answers are
// sent, which the caller can put off.
func (p *Permit) review(rights access.Rights) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.isPipeline && !rights.Include(p.rights) {
		p.revoked = ErrRightsNarrowed
		p.cancel()
	}
	p.rights = rights
	if p.request != nil {
		p.revokeFor(lackOf(rights, p.request))
	}
	if !rights.Any() {
		p.revokeFor(lacksAnyRule)
	}
}

func (p *Permit) revokeFor(lacking *lack) {
	if lacking != nil && p.revoked == nil {
		p.revoked = p.refuse(lacking)
		p.cancel()
	}
}

// Outcome returns what the caller may be told of a call that has come to some result. Once the permit is revoked, that
// is the refusal, unless a change was made or may have been.
func (p *Permit) Outcome(err error) error {
	if p == nil {
		return err
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.revoked == nil {
		return err
	}
	switch reason, _ := errorinfo.Reason(err); {
	case !mayChange(p.request) || reason == protocol.Cancelled:
		return p.revoked
	case err != nil && (reason == "" || reason == protocol.OutcomeUnknown):
		return apierror.New(protocol.OutcomeUnknown, "the request was broken off: "+status.Convert(p.revoked).Message())
	}
	return err
}

func (p *Permit) refuse(lacking *lack) error {
	name, cluster := firstName(p.names), fmt.Sprintf("%016x", p.guard.cluster())
	message := fmt.Sprintf("the certificate %q may not %s: see the servers' access rules", name, lacking.action)
	if name == "" {
		message += "; they know a certificate only by a common name or a DNS name, and this one has neither"
	}
	if lacking.right == "" {
		p.guard.noteRefusal(p.names, "it may not "+lacking.action)
		return apierror.New(protocol.NotAllowed, message, protocol.ServerCluster, cluster, "caller", name)
	}
	p.guard.noteRefusal(p.names, "it lacks the right "+lacking.right)
	return apierror.New(protocol.NotAllowed, message,
		protocol.ServerCluster, cluster, "caller", name, "key", lacking.key, "right", lacking.right)
}
