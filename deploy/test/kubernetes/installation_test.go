// Package kubernetes installs the Helm chart on a real Kubernetes, and injects faults while clients are working. Run
// the tests with deploy/test/kubernetes/run, which builds the images and starts Kubernetes.
package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/callers"
)

// waitTimeout bounds every wait, allowing for a busy machine.
const waitTimeout = 5 * time.Minute

// An installation is a Helm release of the chart, together with the clients that put its key-value store under load.
type installation struct {
	*testing.T
	*client.Client
	namespace string
	authority *certificate.Authority
	release   release
	clients   *callers.Group
	others    uint64 // the store's revision before the workload started
	events    []event

	helmProgram string // "helm" for Helm 4, or "helm3"
}

// inNamespace creates a namespace for a test, and deletes the namespace when the test ends.
func inNamespace(t *testing.T, name string) *installation {
	i := &installation{T: t, namespace: name}
	i.mustRun("kubectl", "create", "namespace", name)
	i.mustRun("kubectl", "label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(i.kubectl("get", "pods,persistentvolumeclaims,events", "--output=wide"))
			t.Log(runCommand("", "kubectl", "logs", "--namespace="+name, "--prefix", "--tail=20", "--selector=app.kubernetes.io/component", "--ignore-errors"))
		}
		i.mustRun("kubectl", "uncordon", "node1", "node2", "node3")
		i.mustRun("kubectl", "delete", "namespace", name, "--wait=false")
	})
	return i
}

// kubectl runs kubectl in the installation's namespace, and fails the test on an error.
func (i *installation) kubectl(arguments ...string) string {
	i.Helper()
	return i.mustRun("kubectl", append([]string{"--namespace=" + i.namespace}, arguments...)...)
}

// helm runs the installation's version of Helm in its namespace, and fails the test on an error.
func (i *installation) helm(arguments ...string) {
	i.Helper()
	i.mustRun(i.helmProgram, append(arguments, "--namespace="+i.namespace)...)
}

// An event is a fault or an operation that the test has applied to the cluster, possibly several times.
type event struct {
	name     string
	silences []time.Duration // for each repetition, the longest time without an acknowledged write
}

// address returns a server's client address.
func (i *installation) address(server uint32) string {
	return fmt.Sprintf("driftless-%d.driftless-peers.%s.svc.cluster.local:7400", server, i.namespace)
}

// ownCertificate returns the TLS settings of a client that has a certificate from the test's CA.
func (i *installation) ownCertificate() *tls.Config {
	i.Helper()
	own, err := i.authority.Issue("client")
	if err != nil {
		i.Fatal(err)
	}
	pair, err := tls.X509KeyPair(own, own)
	if err != nil {
		i.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(i.authority.PEM())
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: trusted, Certificates: []tls.Certificate{pair}}
}

// connect creates the installation's client, which uses plaintext if settings is nil.
func (i *installation) connect(settings *tls.Config) {
	i.Helper()
	var err error
	i.Client, err = client.New(&client.Config{Servers: []string{i.address(1), i.address(2), i.address(3)}, TLS: settings})
	if err != nil {
		i.Fatal(err)
	}
}

// work starts the clients' workload.
func (i *installation) work() {
	i.Helper()
	page, err := i.Range(i.Context(), client.Range{Limit: 1})
	if err != nil {
		i.Fatal(err)
	}
	i.others = page.Revision
	i.clients = callers.Work(i.Client, 8, rand.New(rand.NewPCG(rand.Uint64(), 0)))
}

// secrets issues new client and peer certificates with the common name owner, and stores them in the servers' Secrets.
func (i *installation) secrets(namespace, owner string) {
	i.Helper()
	domain := "." + namespace + ".svc.cluster.local"
	i.secret(namespace, "clients", owner, "driftless"+domain, "*.driftless-peers"+domain)
	i.secret(namespace, "peers", owner, "driftless-peers"+domain)
}

// secret issues a certificate into a Secret.
func (i *installation) secret(namespace, name, owner string, hosts ...string) {
	i.Helper()
	own, err := i.authority.Issue(owner, hosts...)
	file, authority := filepath.Join(i.TempDir(), "own.pem"), filepath.Join(i.TempDir(), "authority.pem")
	if err := errors.Join(err, os.WriteFile(file, own, 0o600), os.WriteFile(authority, i.authority.PEM(), 0o600)); err != nil {
		i.Fatal(err)
	}
	secret := i.mustRun("kubectl", "create", "secret", "generic", name, "--namespace", namespace, "--dry-run=client", "--output=yaml",
		"--from-file=tls.crt="+file, "--from-file=tls.key="+file, "--from-file=ca.crt="+authority)
	i.mustRunWithInput(secret, "kubectl", "apply", "--filename=-")
}

// status returns a server's own status, or nil if the server does not respond.
func (i *installation) status(server uint32) *api.StatusResponse {
	ctx, cancel := context.WithTimeout(i.Context(), 5*time.Second)
	defer cancel()
	connection, err := i.At(i.address(server))
	if err != nil {
		return nil
	}
	status, err := api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{})
	if err != nil {
		return nil
	}
	return status
}

// leader returns the leader's ID if the cluster has the given number of voters, and all of them have the committed
// entries. Otherwise it returns 0.
func (i *installation) leader(voters int) uint32 {
	var all []*api.StatusResponse
	for id := 1; id <= voters; id++ {
		s := i.status(uint32(id))
		if s == nil || s.GetLeader() == 0 || s.GetTerm() != firstOr(all, s).GetTerm() || !s.GetSettled() || len(s.GetMembers()) != voters {
			return 0
		}
		all = append(all, s)
	}
	at := slices.IndexFunc(all, func(s *api.StatusResponse) bool { return s.GetId() == s.GetLeader() })
	if at < 0 {
		return 0
	}
	for _, m := range all[at].GetMembers() {
		if m.GetPart() != api.Member_VOTER || m.GetMatch() < all[0].GetCommit() {
			return 0
		}
	}
	return all[at].GetId()
}

func firstOr(all []*api.StatusResponse, otherwise *api.StatusResponse) *api.StatusResponse {
	if len(all) > 0 {
		return all[0]
	}
	return otherwise
}

// awaitHealthy waits until the cluster is healthy, and returns the leader.
func (i *installation) awaitHealthy(servers int) (leader uint32) {
	i.Helper()
	i.until("all pods are ready", func() bool {
		said, _ := runCommand("", "kubectl", "get", "statefulset/driftless", "--namespace="+i.namespace,
			"--output=jsonpath={.status.readyReplicas} {.metadata.generation} {.status.observedGeneration}")
		words := strings.Fields(said)
		return len(words) == 3 && words[0] == fmt.Sprint(servers) && words[1] == words[2]
	})
	i.until(fmt.Sprintf("%d servers vote and follow one", servers), func() bool {
		leader = i.leader(servers)
		return leader != 0
	})
	i.awaitProgress()
	return leader
}

func (i *installation) awaitProgress() {
	i.Helper()
	done := i.clients.Progress()
	i.until("clients go on", func() bool { return i.clients.Progress() > done+100 })
}

func (i *installation) until(what string, holds func() bool) {
	i.Helper()
	for end := time.Now().Add(waitTimeout); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			i.Fatalf("waited in vain until %s:\n%s", what, i.podDiagnostics())
		}
	}
}

// podDiagnostics returns the pods' states and their last log lines.
func (i *installation) podDiagnostics() string {
	all, _ := runCommand("", "kubectl", "get", "pods", "--output=wide", "--namespace="+i.namespace)
	for _, pod := range []string{"driftless-1", "driftless-2", "driftless-3", "deployment/driftless-rollout"} {
		for _, life := range []string{"--previous=true", "--previous=false"} {
			said, _ := runCommand("", "kubectl", "logs", pod, "--tail=5", life, "--namespace="+i.namespace)
			all += "\n" + said
		}
	}
	return all
}

// survives runs a subtest that injects a fault the given number of times under load. It waits for a healthy cluster
// before and after each fault.
func (i *installation) survives(name string, times int, happens func(leader uint32)) {
	i.Run(name, func(t *testing.T) {
		defer func(outer *testing.T) { i.T = outer }(i.T)
		i.T = t
		e := event{name: name}
		for range times {
			leader := i.awaitHealthy(3)
			i.clients.Turn()
			i.clients.Silence()
			happens(leader)
			i.awaitHealthy(3)
			e.silences = append(e.silences, i.clients.Silence())
		}
		t.Logf("no write was acknowledged for %v", e.silences)
		i.events = append(i.events, e)
	})
}

// mustRun runs a command that must succeed.
func (i *installation) mustRun(name string, arguments ...string) string {
	i.Helper()
	return strings.TrimSpace(i.mustRunWithInput("", name, arguments...))
}

// mustRunWithInput runs a command with the given standard input, and fails the test on an error.
func (i *installation) mustRunWithInput(in, name string, arguments ...string) string {
	i.Helper()
	out, err := runCommand(in, name, arguments...)
	if err != nil {
		i.Fatal(err)
	}
	return out
}

// runCommand runs a command with the given standard input, and returns its standard output. An error includes
// everything that the command has printed.
func runCommand(in, name string, arguments ...string) (string, error) {
	var said strings.Builder
	command := exec.Command(name, arguments...)
	command.Stdin, command.Stderr = strings.NewReader(in), &said
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s%s", name, strings.Join(arguments, " "), err, out, said.String())
	}
	return string(out), nil
}
