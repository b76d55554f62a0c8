package certificates

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/server"
)

// A server's certificate files may be consistent with each other, and still not match the files of another member. Only
// a new connection shows that, so a server makes a test connection, called a probe, to every member after it starts and
// after every change of its files. A probe tests both ends, so a member whose files have not changed need not repeat
// its own probes.

const (
	probeTimeout = 2 * time.Second
	// probePauseMax limits the backoff between probes, and thus how long a warning remains after the other member has
	// been fixed.
	probePauseMax = 16 * time.Second
)

// probes are the results for one version of a server's files.
type probes struct {
	own        *x509.Certificate
	trusted    []*x509.Certificate
	hasDropped bool // The last change has removed an authority.
	byAddress  map[string]probe
}

// A probe has the last verdict about a member, and says when to try again.
type probe struct {
	verdict verdict
	pause   time.Duration
	next    time.Time
}

type verdict int

const (
	unanswered verdict = iota
	accepted
	refusedHere
	refusedThere
)

// RefusedMembers warns of the other members with which a new connection fails because of a certificate. One goroutine
// at a time may call it.
func (all Set) RefusedMembers(ctx context.Context, others []server.MemberStatus) (warnings []string) {
	for _, c := range all {
		known := &c.renewal.probes
		known.follow(c.Reloader.InUse())
		earlier := known.byAddress
		known.byAddress = map[string]probe{}
		for i := range others {
			address := others[i].ClientAddress
			if c.Use == ForPeers {
				address = others[i].Address
			}
			result := earlier[address]
			if result.verdict != accepted {
				result = result.repeatIfDue(ctx, c.Reloader.PeerConfig(), address)
			}
			known.byAddress[address] = result
			if warning := c.warningOf(result.verdict, &others[i]); warning != "" {
				warnings = append(warnings, warning)
			}
		}
	}
	return warnings
}

// follow forgets all results if the files were reloaded. A reload parses the certificate again, so it changes the
// pointer own.
func (p *probes) follow(own *x509.Certificate, trusted []*x509.Certificate) {
	if own != p.own {
		isDropped := func(old *x509.Certificate) bool { return !slices.ContainsFunc(trusted, old.Equal) }
		*p = probes{own: own, trusted: trusted, hasDropped: slices.ContainsFunc(p.trusted, isDropped)}
	}
}

func (c *InUse) warningOf(v verdict, member *server.MemberStatus) string {
	const consequence = ", so new connections between them fail: stop no healthy server until "
	switch {
	case v == refusedThere:
		return fmt.Sprintf("server %d refuses the certificate %s"+consequence+"it is valid, and that server trusts its CA",
			member.ID, c.File)
	case v == refusedHere && c.renewal.probes.hasDropped:
		return fmt.Sprintf("%s no longer has the CA of server %d"+consequence+"all have the files of one cluster",
			c.AuthorityFile, member.ID)
	case v == refusedHere:
		return fmt.Sprintf("%s lacks the CA of server %d"+consequence+"all have the files of one cluster",
			c.AuthorityFile, member.ID)
	}
	return ""
}

// repeatIfDue makes another attempt if the backoff has passed, and returns the updated probe. A missing response proves
// nothing, so it leaves the verdict unchanged.
func (p probe) repeatIfDue(ctx context.Context, settings *tls.Config, address string) probe {
	if address == "" || time.Now().Before(p.next) {
		return p
	}
	if v := verdictOf(shakeHands(ctx, settings, address)); v != unanswered {
		p.verdict = v
	}
	p.pause = min(max(2*p.pause, CheckInterval/2), probePauseMax)
	p.next = time.Now().Add(p.pause)
	return p
}

// shakeHands returns no error if both ends accept each other. In TLS 1.3 the dialler's handshake ends before the other
// end has checked its certificate, so a refusal arrives only with the first read.
func shakeHands(ctx context.Context, settings *tls.Config, address string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	connection, err := (&tls.Dialer{Config: settings}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer connection.Close() //nolint:errcheck // Nothing was sent.
	defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
	if secured, is := connection.(*tls.Conn); is {
		_ = secured.CloseWrite() // It fails after a refusal, which the read reports.
	}
	_, err = io.Copy(io.Discard, connection)
	return err
}

func verdictOf(err error) verdict {
	// Package tls has no exported type for an alert that it has received.
	alert, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		return accepted
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return refusedHere
	case isNetwork && alert.Op == "remote error" && strings.Contains(alert.Err.Error(), "certificate"):
		return refusedThere
	}
	return unanswered
}
