package certificates

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/server"
)

// A probedMember is a port whose files a test replaces.
type probedMember struct {
	t           *testing.T
	files       certificate.Files
	set         Set
	listener    net.Listener
	connections atomic.Int32
}

func newCA(t *testing.T) *certificate.Authority {
	t.Helper()
	ca, err := certificate.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

func startProbedMember(t *testing.T, ca *certificate.Authority) *probedMember {
	t.Helper()
	folder := t.TempDir()
	m := &probedMember{t: t}
	m.files = certificate.Files{Authority: filepath.Join(folder, "ca"), Certificate: filepath.Join(folder, "own")}
	m.trust(ca)
	m.present(ca)
	loaded, err := Open(m.files, ForPeers)
	if err != nil {
		t.Fatal(err)
	}
	m.set = Set{loaded}
	if m.listener, err = tls.Listen("tcp", "127.0.0.1:0", loaded.Reloader.PeerConfig()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.listener.Close() })
	go func() {
		for {
			connection, err := m.listener.Accept()
			if err != nil {
				return
			}
			m.connections.Add(1)
			_, _ = io.Copy(io.Discard, connection)
			_ = connection.Close()
		}
	}()
	return m
}

func (m *probedMember) write(path string, text []byte, err error) {
	if err := errors.Join(err, os.WriteFile(path+".new", text, 0o600), os.Rename(path+".new", path)); err != nil {
		m.t.Fatal(err)
	}
}

func (m *probedMember) trust(all ...*certificate.Authority) {
	var text []byte
	for _, ca := range all {
		text = append(text, ca.PEM()...)
	}
	m.write(m.files.Authority, text, nil)
}

func (m *probedMember) present(ca *certificate.Authority) {
	text, err := ca.Issue("peer", "127.0.0.1")
	m.write(m.files.Certificate, text, err)
}

func (m *probedMember) warningsOf(other *probedMember) string {
	status := server.MemberStatus{Address: other.listener.Addr().String()}
	status.ID = 2
	return strings.Join(m.set.RefusedMembers(m.t.Context(), []server.MemberStatus{status}), "\n")
}

// expect skips the backoff, and checks the warnings about another member.
func (m *probedMember) expect(other *probedMember, want string) {
	m.t.Helper()
	results := m.set[0].renewal.probes.byAddress
	for address, p := range results {
		p.next = time.Time{}
		results[address] = p
	}
	if got := m.warningsOf(other); !strings.Contains(got, want) || want == "" && got != "" {
		m.t.Errorf("got %q, want %q", got, want)
	}
}

func TestAMemberThatHasMissedTheNewCAIsWarnedOfUntilItHasIt(t *testing.T) {
	old, next := newCA(t), newCA(t)
	a, b := startProbedMember(t, old), startProbedMember(t, old)
	a.trust(old, next)
	a.expect(b, "")
	a.present(next)
	a.expect(b, "server 2 refuses the certificate")
	b.expect(a, "lacks the CA of server 2")
	b.trust(old, next)
	a.expect(b, "")
	b.expect(a, "")
	a.trust(next)
	a.expect(b, "no longer has the CA of server 2")
}

func TestACompleteRotationWarnsOfNothingAndProbesOnceForEachChange(t *testing.T) {
	old, next := newCA(t), newCA(t)
	a, b := startProbedMember(t, old), startProbedMember(t, old)
	for _, step := range []func(*probedMember){
		func(m *probedMember) { m.trust(old, next) },
		func(m *probedMember) { m.present(next) },
		func(m *probedMember) { m.trust(next) },
	} {
		for _, m := range []*probedMember{a, b} {
			step(m)
			a.expect(b, "")
			b.expect(a, "")
		}
	}
	if got := b.connections.Load(); got != 3 {
		t.Errorf("got %d probes, want 3", got)
	}
}

func TestAMemberThatIsDownIsNotSaidToRefuse(t *testing.T) {
	a, b := startProbedMember(t, newCA(t)), startProbedMember(t, newCA(t))
	if err := b.listener.Close(); err != nil {
		t.Fatal(err)
	}
	a.expect(b, "")
}

func TestRefusedProbesBackOff(t *testing.T) {
	a, b := startProbedMember(t, newCA(t)), startProbedMember(t, newCA(t))
	for range 6 {
		a.expect(b, "lacks the CA")
	}
	if got := a.warningsOf(b); got == "" || b.connections.Load() != 6 {
		t.Errorf("got %q after %d probes, want the warning without a seventh probe", got, b.connections.Load())
	}
}
