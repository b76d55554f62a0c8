package world

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

const rulesPath = "/access.txt"

// ClientName is the certificate name of the ordinary clients, which every version of the access rules lets read and write all keys.
const ClientName = "client"

// TenantNames are the certificate names of the clients whose permissions change. One name is a prefix of another, so that a server
// that matched names by prefix would be caught.
var TenantNames = []string{"shop", "shop-2", "billing.example"}

// rulePrefixes are the key prefixes that random access rules use. Some are nested, and some match only a few of the workload's keys.
var rulePrefixes = []string{"", "a", "a/", "a/", "a/0", "b/", "b/", "b/1", "b//é %", model.LockPrefix, model.LockPrefix}

// A rulesFileSystem serves the access rules from a separate file system, so that faults of the data disk don't affect the rules.
type rulesFileSystem struct {
	environment.FileSystem
	settings environment.FileSystem
}

// OpenFile implements [environment.FileSystem].
func (f rulesFileSystem) OpenFile(path string, flag int, mode fs.FileMode) (environment.File, error) {
	if path == rulesPath {
		return f.settings.OpenFile(path, flag, mode)
	}
	return f.FileSystem.OpenFile(path, flag, mode)
}

// drawRules returns the text of new random access rules, and the number of rules. The number alternates between odd and even, so
// that a server's log, which states the number, shows whether the server has loaded the new rules.
func (w *World) drawRules() (text string, count int) {
	rules := []model.Grant{{Name: ClientName, Writes: true}}
	for count = 1 + 2*rand.N(4) + w.Model.RuleVersions()%2; len(rules) < count; {
		grant := model.Grant{Name: seeded.OneOf(TenantNames...), Writes: rand.N(2) == 0}
		if w.Plan.Cluster.Machine == plan.Store {
			grant.Prefix = seeded.OneOf(rulePrefixes...)
		}
		rules = append(rules, grant)
	}
	w.Model.BeginRuleChange(rules)
	for _, grant := range rules {
		rights := map[bool]string{false: "query", true: "apply"}
		if w.Plan.Cluster.Machine == plan.Store {
			rights = map[bool]string{false: fmt.Sprintf("read %q", grant.Prefix), true: fmt.Sprintf("write %q", grant.Prefix)}
		}
		text += grant.Name + " " + rights[grant.Writes] + "\n"
	}
	w.Logf("operator", "NEW RULES: %s", text)
	return text, count
}

func (m *Machine) writeRules(text string) {
	file := Must(m.settings.OpenFile(rulesPath+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600))
	Must(io.WriteString(file, text))
	Must(0, errors.Join(file.Close(), m.settings.Rename(file.Name(), rulesPath)))
}

// rewriteRules overwrites the rules file in place and in two steps, so that a running server may read a half-written file. If the
// server is down or has not loaded any rules yet, the file is replaced atomically instead.
func (m *Machine) rewriteRules(text string) {
	if m.Process == nil || !m.Process.HasAccessRules() {
		m.writeRules(text)
		return
	}
	defer m.hold()()
	file := Must(m.settings.OpenFile(rulesPath, os.O_WRONLY|os.O_TRUNC, 0o600))
	part := rand.N(len(text))
	Must(io.WriteString(file, text[:part]))
	time.Sleep(rand.N(halfWrittenMax))
	Must(io.WriteString(file, text[part:]))
	Must(0, file.Close())
}

// halfWrittenMax is shorter than the interval at which a server polls the rules, so no server reads a half-written file twice.
const halfWrittenMax = 900 * time.Millisecond

func (w *World) installFirstRules() {
	text, _ := w.drawRules()
	for _, m := range w.Machines {
		m.settings = memfs.New(w.Plan.Seed).Mount()
		m.writeRules(text)
	}
}

// ChangeAccessRules repeatedly rolls out new access rules, one server at a time, until the context ends.
func (w *World) ChangeAccessRules(ctx context.Context) {
	for seeded.Sleep(ctx, time.Second+rand.N(5*time.Second)) {
		text, count := w.drawRules()
		for _, m := range w.Machines {
			seeded.OneOf(m.writeRules, m.writeRules, m.rewriteRules)(text)
			seeded.Sleep(ctx, rand.N(200*time.Millisecond))
		}
		w.awaitRules(ctx, count)
		if ctx.Err() == nil {
			w.Result.Events["changes of rules"]++
			w.Model.EndRuleChange()
		}
	}
}

// awaitRules waits until each running server has logged that so many rules are in force. A paused server may take any time.
func (w *World) awaitRules(ctx context.Context, count int) {
	lacksRules := func(m *Machine) bool {
		p := m.Process
		return p != nil && p.config.Access != "" && ctx.Err() == nil && !strings.Contains(p.rules, fmt.Sprintf("rules=%d ", count))
	}
	for slices.ContainsFunc(w.Machines, lacksRules) {
		w.Await(result.Access, "the new rules", func() error {
			for _, m := range w.Machines {
				if lacksRules(m) && !m.Process.IsPaused() {
					return fmt.Errorf("%s has last logged %q", m.Name, m.Process.rules)
				}
			}
			return nil
		})
		for slices.ContainsFunc(w.Machines, func(m *Machine) bool { return lacksRules(m) && m.Process.IsPaused() }) {
			time.Sleep(time.Second)
		}
	}
}

// TenantTLS returns a TLS configuration that issues a short-lived client certificate for each handshake. No certificate is valid
// beyond holder.Until.
func (w *World) TenantTLS(holder *model.Identity) *tls.Config {
	settings := w.TLS(holder.Names[0])
	settings.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		life := min(2*time.Second+rand.N(time.Minute), holder.Until-w.Now())
		issued := Must(w.authority.IssueFor(life, nil, holder.Names[0], holder.Names[1:]...))
		return new(Must(tls.X509KeyPair(issued, issued))), nil
	}
	return settings
}

// HasAccessRules reports whether the process has logged that access rules are in force.
func (p *Process) HasAccessRules() bool { return p.rules != "" }
