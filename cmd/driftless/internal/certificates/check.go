package certificates

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/userfile"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A certificateUse says which connections a certificate is for.
type certificateUse int

// The uses.
const (
	ForClients certificateUse = iota // a server presents it to clients, and to the leader when it forwards a request
	ForPeers                         // servers present it to each other, in both directions
	OfClient                         // a client presents it
)

// A severity says which connections a problem with a certificate prevents. A server refuses to start only if it could
// not work.
type severity int

// The severities.
const (
	expiring          severity = iota // no connection fails yet
	impaired                          // some connections fail, or all fail for a while
	UnusableWithPeers                 // all connections between servers fail
	Unusable                          // all connections of clients fail
)

type certificateProblem struct {
	severity severity
	message  string
	// isDoubt is set for a problem in a chain through intermediate certificates, since other machines may trust a
	// different chain.
	isDoubt bool
}

// An InUse is a certificate in use, together with the CAs that the other side is checked against.
type InUse struct {
	Reloader            *certificate.Reloader
	File, AuthorityFile string
	Use                 certificateUse

	renewal *renewal // nil for a client
}

// problems returns what is wrong with the files' present contents.
func (c *InUse) problems(now time.Time) []certificateProblem {
	own, authorities := c.Reloader.InUse()
	fatal, forwarding := Unusable, impaired
	if c.Use == ForPeers {
		fatal, forwarding = UnusableWithPeers, UnusableWithPeers
	}
	found := validityProblems("the certificate "+c.File, own, now, fatal)
	if c.Use != OfClient && !allows(own, x509.ExtKeyUsageServerAuth) {
		found = append(found, certificateProblem{severity: fatal, message: fmt.Sprintf(
			"the certificate %s lacks the extended key usage serverAuth, so it can't accept connections: issue it with serverAuth and clientAuth", c.File)})
	}
	if c.Use != OfClient && !allows(own, x509.ExtKeyUsageClientAuth) {
		found = append(found, certificateProblem{severity: forwarding, message: fmt.Sprintf(
			"the certificate %s lacks the extended key usage clientAuth, so other servers refuse it: issue it with serverAuth and clientAuth", c.File)})
	}
	if count := c.Reloader.UnreadableAuthorities(); count > 0 {
		found = append(found, certificateProblem{severity: impaired, message: fmt.Sprintf(
			"%s has %s that can't be read: %s", c.AuthorityFile, wording.Plural(uint64(count), "certificate"), userfile.UnreadableRemedy)})
	}
	// While an authority is being replaced, the file holds the old one and the new one.
	byExpiry := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	authority := slices.MaxFunc(authorities, byExpiry)
	issuers := c.chain()
	for _, one := range issuers.intermediates {
		name := fmt.Sprintf("the intermediate certificate %q in %s", one.Subject.CommonName, c.File)
		found = append(found, validityDoubts(name, one, now)...)
	}
	name := "the CA in " + c.AuthorityFile
	switch {
	case issuers.authority == nil || !now.Before(authority.NotAfter):
		return append(found, validityProblems(name, authority, now, fatal)...)
	case len(issuers.intermediates) > 0 && !issuers.authority.Equal(authority):
		found = append(found, validityDoubts(name, issuers.authority, now)...)
		return append(found, validityProblems(name, authority, now, fatal)...)
	}
	return append(found, validityProblems(name, issuers.authority, now, impaired)...)
}

func validityDoubts(name string, c *x509.Certificate, now time.Time) []certificateProblem {
	found := validityProblems(name, c, now, impaired)
	for i := range found {
		found[i].isDoubt = true
	}
	return found
}

// allows reports whether a certificate has an extended key usage. A certificate that lists no usage allows all.
func allows(c *x509.Certificate, use x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, use) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// validityProblems returns the problem with a certificate's period of validity, if there is one.
func validityProblems(name string, c *x509.Certificate, now time.Time, expired severity) []certificateProblem {
	kind, message := problems.OfValidity(name, c, now)
	switch {
	case kind == nil:
		return nil
	case kind == problems.ExpiringCertificate:
		return []certificateProblem{{severity: expiring, message: message}}
	case now.After(c.NotAfter):
		return []certificateProblem{{severity: expired, message: message}}
	}
	return []certificateProblem{{severity: impaired, message: message}} // The clock may not have been set yet.
}

// A Set holds the certificates of a server or a client.
type Set []InUse

func (all Set) problems(now time.Time) (found []certificateProblem) {
	for i := range all {
		found = append(found, all[i].problems(now)...)
	}
	return slices.Compact(found)
}

// Check returns an error with the problems whose severity is least or higher, or nil if there are none.
func (all Set) Check(now time.Time, least severity) error {
	var found []error
	for _, problem := range all.problems(now) {
		if problem.severity >= least {
			found = append(found, errors.New(problem.message))
		}
	}
	return errors.Join(found...)
}

// Warnings returns the messages of all present problems.
func (all Set) Warnings() []string { return slices.Concat(all.MistakesAndDoubts()) }

// MistakesAndDoubts divides the warnings into mistakes, which fail `config check --strict`, and doubts, which pass it.
func (all Set) MistakesAndDoubts() (mistakes, doubts []string) {
	for _, problem := range all.problems(time.Now()) {
		if problem.isDoubt {
			doubts = append(doubts, problem.message)
		} else {
			mistakes = append(mistakes, problem.message)
		}
	}
	return mistakes, doubts
}

// CheckInterval is how often a running server looks at its files.
const CheckInterval = 2 * time.Second

// ReportProblems keeps the certificates' entries in a server's list of problems up to date until the context ends.
func (all Set) ReportProblems(ctx context.Context, list *problems.List) {
	for {
		var soon, invalid []string
		for _, problem := range all.problems(time.Now()) {
			if problem.severity == expiring {
				soon = append(soon, problem.message)
			} else {
				invalid = append(invalid, problem.message)
			}
		}
		list.ReplaceTexts(problems.ExpiringCertificate, soon)
		list.ReplaceTexts(problems.InvalidCertificate, invalid)
		for _, c := range all {
			list.Update(problems.UnreadableCertificate, c.File+" "+c.AuthorityFile, c.renewal.failure())
		}
		if !environment.Sleep(ctx, CheckInterval) {
			return
		}
	}
}
