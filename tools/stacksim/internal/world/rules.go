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

// ClientName is that of the clients that may always use all data.
const ClientName = "client"

// TenantNames are those whose rights change. One begins with another.
var TenantNames = []string{"shop", "shop-2", "billing.example"}

// rulePrefixes include one another, and end at the edges of the callers' keys.
var rulePrefixes = []string{"", "a", "a/", "a/", "a/0", "b/", "b/", "b/1", "b//é %", model.LockPrefix, model.LockPrefix}

// withSettings keeps the rules apart from the data, so that they outlive the faults of its disk.
type withSettings struct {
	environment.FileSystem
	settings environment.FileSystem
}

// OpenFile implements [environment.FileSystem].
func (f withSettings) OpenFile(path string, flag int, mode fs.FileMode) (environment.File, error) {
	if path == rulesPath {
		return f.settings.OpenFile(path, flag, mode)
	}
	return f.FileSystem.OpenFile(path, flag, mode)
}

// drawRules returns the text of new rules, and their number. That is unlike the one before, and so names them in a log.
func (w *World) drawRules() (text string, count int) {
	rules := []model.Grant{{Name: ClientName, Writes: true}}
	for count = 1 + 2*rand.N(4) + w.Model.Rulings()%2; len(rules) < count; {
		one := model.Grant{Name: seeded.OneOf(TenantNames...), Writes: rand.N(2) == 0}
		if w.Plan.Cluster.Machine == plan.Store {
			one.Prefix = seeded.OneOf(rulePrefixes...)
		}
		rules = append(rules, one)
	}
	w.Model.Rule(rules)
	for _, one := range rules {
		rights := map[bool]string{false: "query", true: "apply"}
		if w.Plan.Cluster.Machine == plan.Store {
			rights = map[bool]string{false: fmt.Sprintf("read %q", one.Prefix), true: fmt.Sprintf("write %q", one.Prefix)}
		}
		text += one.Name + " " + rights[one.Writes] + "\n"
	}
	w.Logf("operator", "NEW RULES: %s", text)
	return text, count
}

func (m *Machine) writeRules(text string) {
	file := Must(m.settings.OpenFile(rulesPath+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600))
	Must(io.WriteString(file, text))
	Must(0, errors.Join(file.Close(), m.settings.Rename(file.Name(), rulesPath)))
}

// rewriteRules changes the file in place under a running server, so that a part of it is there for a moment.
func (m *Machine) rewriteRules(text string) {
	if m.Process == nil || !m.Process.HasRules() {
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

// halfWrittenMax is less than the time between two readings of a server.
const halfWrittenMax = 900 * time.Millisecond

func (w *World) installFirstRules() {
	text, _ := w.drawRules()
	for _, m := range w.Machines {
		m.settings = memfs.New(w.Plan.Seed).Mount()
		m.writeRules(text)
	}
}

// ChangeRules gives one server after another new rules, again and again, until the context ends.
func (w *World) ChangeRules(ctx context.Context) {
	for seeded.Sleep(ctx, time.Second+rand.N(5*time.Second)) {
		text, count := w.drawRules()
		for _, m := range w.Machines {
			seeded.OneOf(m.writeRules, m.writeRules, m.rewriteRules)(text)
			seeded.Sleep(ctx, rand.N(200*time.Millisecond))
		}
		w.Await(result.Access, "the new rules", func() error {
			for _, m := range w.Machines {
				if p := m.Process; p != nil && p.config.Access != "" && ctx.Err() == nil &&
					!strings.Contains(p.rules, fmt.Sprintf("rules=%d ", count)) {
					return fmt.Errorf("%s has last logged %q", m.Name, p.rules)
				}
			}
			return nil
		})
		if ctx.Err() == nil {
			w.Result.Events["changes of rules"]++
			w.Model.RulesArrived()
		}
	}
}

// TenantTLS returns settings whose certificates last some seconds, and are renewed up to the holder's end.
func (w *World) TenantTLS(holder *model.Holder) *tls.Config {
	settings := w.TLS(holder.Names[0])
	settings.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		life := min(2*time.Second+rand.N(time.Minute), holder.Until-w.Now())
		issued := Must(w.authority.IssueFor(life, nil, holder.Names[0], holder.Names[1:]...))
		return new(Must(tls.X509KeyPair(issued, issued))), nil
	}
	return settings
}

// HasRules reports whether the process has logged that access rules are in force.
func (p *Process) HasRules() bool { return p.rules != "" }
