// Package rights tests who may install and upgrade the Helm chart, and which upgrades the chart refuses, against a real
// API server without nodes.
package rights

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var withAPIServer = flag.Bool("api-server", false, "start etcd and kube-apiserver from the PATH")

// These are the users of the API server. Each user has a kubeconfig context of the same name.
const (
	root = "root" // the cluster's administrator
	team = "team" // has only the rights that a test grants
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: root
clusters: [{name: here, cluster: {server: "https://127.0.0.1:%s", certificate-authority: apiserver.crt}}]
users: [{name: root, user: {token: %q}}, {name: team, user: {token: %q}}]
contexts: [{name: root, context: {cluster: here, user: root}}, {name: team, context: {cluster: here, user: team}}]
`

// startAPIServer starts an API server that ends with the test, and points kubectl and Helm to it.
func startAPIServer(t *testing.T, featureGates ...string) {
	t.Helper()
	if !*withAPIServer {
		t.Skip("needs Kubernetes and Helm: deploy/test/rights/run")
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	block := &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	directory, port, rootToken, teamToken := t.TempDir(), freePort(t), rand.Text(), rand.Text()
	for name, content := range map[string][]byte{
		"key":    pem.EncodeToMemory(block),
		"tokens": fmt.Appendf(nil, "%s,root,1,system:masters\n%s,team,2\n", rootToken, teamToken),
		"config": fmt.Appendf(nil, kubeconfig, port, rootToken, teamToken),
	} {
		must(t, os.WriteFile(filepath.Join(directory, name), content, 0o600))
	}
	t.Setenv("KUBECONFIG", filepath.Join(directory, "config"))
	t.Setenv("KUBECACHEDIR", filepath.Join(directory, "cache"))

	store, peer := "http://127.0.0.1:"+freePort(t), "http://127.0.0.1:"+freePort(t)
	start(t, directory, "etcd", "--listen-client-urls="+store, "--advertise-client-urls="+store,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	start(t, directory, "kube-apiserver", "--etcd-servers="+store, "--secure-port="+port, "--bind-address=127.0.0.1",
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
		"--cert-dir=.", "--token-auth-file=tokens", "--authorization-mode=RBAC", "--service-account-issuer=test",
		"--service-account-key-file=key", "--service-account-signing-key-file=key", "--feature-gates="+strings.Join(featureGates, ","))
	await(t, "get", "--raw=/readyz")

	// No controller runs here to aggregate the role admin, so the test combines the three underlying roles itself.
	rules := run(t, "", "kubectl", "get", "clusterroles", "--output=jsonpath={range .items[*].rules[*]}{@},{end}",
		"system:aggregate-to-admin", "system:aggregate-to-edit", "system:aggregate-to-view")
	run(t, "", "kubectl", "patch", "clusterrole", "admin", `--patch={"rules":[`+strings.TrimSuffix(rules, ",")+`]}`)
}

func freePort(t *testing.T) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	must(t, listener.Close())
	return strings.TrimPrefix(listener.Addr().String(), "127.0.0.1:")
}

func start(t *testing.T, directory, program string, arguments ...string) {
	t.Helper()
	var log strings.Builder
	command := exec.CommandContext(t.Context(), program, arguments...)
	command.Dir, command.Stderr = directory, &log
	must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Wait() // The test's context has killed the process by now.
		if t.Failed() {
			t.Logf("the log of %s ends with:\n%s", program, log.String()[max(0, log.Len()-1000):])
		}
	})
}

// await repeats a kubectl command until it succeeds, and fails the test after three minutes.
func await(t *testing.T, arguments ...string) {
	t.Helper()
	deadline := time.Now().Add(3 * time.Minute)
	for again := time.Tick(time.Second); ; <-again {
		said, err := exec.CommandContext(t.Context(), "kubectl", arguments...).CombinedOutput()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("kubectl %q: %v\n%s", arguments, err, said)
		}
	}
}

func run(t *testing.T, input, program string, arguments ...string) string {
	t.Helper()
	var complaint strings.Builder
	command := exec.CommandContext(t.Context(), program, arguments...)
	command.Stdin, command.Stderr = strings.NewReader(input), &complaint
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", command, err, &complaint)
	}
	return string(output)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
