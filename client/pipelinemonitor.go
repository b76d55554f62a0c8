package client

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/probe"
)

// monitor ends the calls that time out, or for which something has proved better, until the pipeline breaks. It retires
// the pipeline when its link is replaced. One through another member is also retired as soon as the server itself can
// be reached, and after a timeout.
func (p *pipeline) monitor(ctx context.Context, over route) {
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	var endStall context.CancelFunc // nil unless the pipeline stalls
	for p.awaitTick(ctx, over, ticker) {
		timedOut, stalledTicks, slow := p.tick()
		since := time.Now().Add(-time.Duration(stalledTicks) * tickInterval)
		switch {
		case !slow:
		case stalledTicks > 0 && over.via.server.holdsBack(since):
			p.giveMoreTime() // No other server would answer either.
		default:
			p.server.servers.tasks.Go(func() { p.confirmLeader(ctx, over) })
		}
		if stalledTicks > suspectAfterTicks && endStall == nil {
			endStall = p.beginStall(ctx, over, since)
		} else if stalledTicks <= suspectAfterTicks && endStall != nil {
			endStall()
			endStall = nil
		}
		hasBetterRoute := over.via.isReplaced()
		if !over.isDirect() {
			p.server.prepare()
			hasBetterRoute = hasBetterRoute || timedOut || p.server.isUsable() && !p.server.link().isSilent()
		}
		if p.retireIf(hasBetterRoute) {
			return
		}
	}
}

// awaitTick returns false if the context ends. A direct pipeline without calls has no ticks, so that an idle client
// sleeps.
func (p *pipeline) awaitTick(ctx context.Context, over route, ticker *time.Ticker) bool {
	for isIdle := over.isDirect() && p.isIdle(); isIdle; {
		served := p.server.servers.nextService()
		if p.retireIf(over.via.isReplaced()) {
			return false
		}
		select {
		case <-ctx.Done():
			return false
		case <-served:
		case <-p.begun:
			ticker.Reset(tickInterval)
			isIdle = false
		}
	}
	select {
	case <-ctx.Done():
		return false
	case <-ticker.C:
		return true
	}
}

func (p *pipeline) isIdle() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return len(p.waiting) == 0
}

// retireIf leaves further calls to a new pipeline. It reports whether a retired one has answered its last call.
func (p *pipeline) retireIf(hasBetterRoute bool) (isDone bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.isRetired = p.isRetired || hasBetterRoute
	return p.isRetired && len(p.waiting) == 0
}

// beginStall looks for a better way in the background, until the returned function is called.
func (p *pipeline) beginStall(ctx context.Context, over route, since time.Time) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	p.server.servers.tasks.Go(func() {
		for ctx.Err() == nil {
			why := stall{over: over, since: since, needsLeader: true, id: p.id.Load()}.awaitBetterWay(ctx)
			if why != nil && ctx.Err() == nil {
				p.giveUp(why)
			}
			_ = pause(ctx, suspectAfterTicks*tickInterval) // Further calls may begin before the next tick.
		}
	})
	return cancel
}

// confirmLeader gives the calls more time if their server still leads.
func (p *pipeline) confirmLeader(ctx context.Context, over route) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if own, err := over.status(ctx, &api.StatusRequest{}); err == nil && own.GetRole() == "leader" {
		p.giveMoreTime()
	}
}

func (p *pipeline) giveMoreTime() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.ledAt = p.ticks
}

// tick ends the calls that have timed out, and reports whether there were any. It returns for how many ticks calls have
// waited without any answer. If the server is slow, it is time to ask whether it leads.
func (p *pipeline) tick() (timedOut bool, stalledTicks int, slow bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if probe.Enabled {
		p.probeInvariants()
	}
	p.ticks++
	for number, c := range p.waiting {
		if p.runs(c) {
			continue
		}
		waited := p.ticks - c.queuedAt
		slow = slow || waited > confirmAfterTicks && p.ticks%confirmAfterTicks == 0
		if min(waited, p.ticks-p.ledAt) > ticksPerTimeout || waited > int(slowRequestTimeout/tickInterval) {
			timedOut = true
			p.fail(number, c, &Error{Message: p.server.address + " does not answer", code: codes.Unavailable})
		} else {
			stalledTicks = max(stalledTicks, min(waited, p.ticks-p.lastAnswer))
		}
	}
	return timedOut, stalledTicks, slow
}

// giveUp ends all calls, because something has proved better. Those that were sent may have taken effect: changes are
// repeated within their session. Unless the better thing is another leader, the stream itself is the cause.
func (p *pipeline) giveUp(why *Error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.isRetired = p.isRetired || why.leader == ""
	for number, c := range p.waiting {
		if !p.runs(c) {
			p.fail(number, c, why)
		}
	}
}
