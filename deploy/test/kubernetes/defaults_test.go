package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// applicationPod mounts its Secret as the manual shows. The driftless command plays the application.
const applicationPod = `
apiVersion: v1
kind: Pod
metadata: {name: application}
spec:
  restartPolicy: Never
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  initContainers:
    - &container
      name: connect
      image: driftless:%s
      args: [context, add, kube, "driftless.%s.svc.cluster.local:7400",
        --ca=/etc/driftless/ca.crt, --certificate=/etc/driftless/tls.crt, --key=/etc/driftless/tls.key]
      env: [{name: XDG_STATE_HOME, value: /state}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: driftless, mountPath: /etc/driftless, readOnly: true}, {name: state, mountPath: /state}]
  containers:
    - {<<: *container, name: write, args: [kv, put, kept, always, --timeout=1m]}
  volumes:
    - {name: driftless, secret: {secretName: driftless-app-default}}
    - {name: state, emptyDir: {}}
`

// download saves the files of a Secret as the manual does, and returns their directory.
func (i *installation) download(secret string) string {
	i.Helper()
	i.kubectl("wait", "--for=create", "secret/"+secret, "--timeout=5m")
	directory := i.TempDir()
	for _, file := range []string{"ca.crt", "tls.crt", "tls.key"} {
		text := i.kubectl("get", "secret", secret, "--template", fmt.Sprintf("{{index .data %q | base64decode}}", file))
		if err := os.WriteFile(filepath.Join(directory, file), []byte(text), 0o600); err != nil {
			i.Fatal(err)
		}
	}
	return directory
}

// applicationTLS returns the TLS settings of the application with this name.
func (i *installation) applicationTLS(name string) *tls.Config {
	i.Helper()
	directory := i.download("driftless-app-" + name)
	pair, err := tls.LoadX509KeyPair(directory+"/tls.crt", directory+"/tls.key")
	if err != nil {
		i.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(read(i.T, directory+"/ca.crt")))
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: trusted, Certificates: []tls.Certificate{pair}}
}

// get requests a URL from the pod at address, whatever host the URL names. It returns the status and the body, or the
// text of an error.
func get(address, url string, settings *tls.Config) string {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	c := http.Client{Timeout: waitTimeout, Transport: &http.Transport{DialContext: dial, TLSClientConfig: settings, DisableKeepAlives: true}}
	response, err := c.Get(url)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return response.Status + " " + string(body)
}

// reads reports whether a client with these TLS settings gets the value of the key "kept".
func (i *installation) reads(settings *tls.Config) bool {
	return strings.Contains(get(i.address(1), "https://driftless:7400/v1/keys/kept", settings), "always")
}

func TestADefaultInstallationServesOnlyClientsWithItsCertificates(t *testing.T) {
	this := releaseNamed(t, "this")
	i := inNamespace(t, "defaults")
	i.helmProgram, i.release = "helm", this
	i.install("--wait")
	i.helm("test", "driftless")
	application := i.applicationTLS("default")
	i.checkWhoIsServed(application)
	i.checkChanges(application)
}

// install installs the installation's release with default values, apart from those that the test cluster needs.
func (i *installation) install(flags ...string) {
	i.Helper()
	i.helm(append([]string{"install", "driftless", i.release.chart, "--set=storage.size=1Gi,image.tag=" + i.release.version}, flags...)...)
}

func (i *installation) checkWhoIsServed(application *tls.Config) {
	i.then("a pod that mounts its Secret is served", func() {
		i.mustRunWithInput(fmt.Sprintf(applicationPod, i.release.version, i.namespace), "kubectl", "create", "--namespace="+i.namespace, "--filename=-")
		i.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/application", "--timeout=5m")
		if !i.reads(application) {
			i.Error("the application can't read its key")
		}
	})
	i.then("a client without a certificate is refused", func() {
		if got := get(i.address(1), "http://driftless:7400/v1/keys/kept", nil); strings.Contains(got, "always") {
			i.Errorf("in plaintext, got %q, want a refusal", got)
		}
		if i.reads(&tls.Config{MinVersion: tls.VersionTLS13, RootCAs: application.RootCAs}) {
			i.Error("got the value over TLS, want a refusal")
		}
	})
	i.then("the status has no warning, and the admin port knows its names", func() {
		if got := i.runInPod(1, "cluster", "status"); strings.Contains(got, "warning") {
			i.Errorf("got %s, want no warning", got)
		}
		admin := strings.Replace(i.address(1), ":7400", ":7500", 1)
		if got := get(admin, "http://driftless-peers.defaults:7500/metrics", nil); !strings.HasPrefix(got, "200") {
			i.Errorf("got %q, want the metrics", got)
		}
	})
	i.then("through a forwarded port, the application reads but is no operator", func() {
		forward := exec.CommandContext(i.Context(), "kubectl", "port-forward", "service/driftless", "7400", "--namespace="+i.namespace)
		if err := forward.Start(); err != nil {
			i.Fatal(err)
		}
		i.Cleanup(func() { _ = forward.Wait() }) // The test's context has killed the process by then.
		files := i.download("driftless-app-default")
		i.Setenv("XDG_STATE_HOME", i.TempDir())
		i.until("the port is forwarded", func() bool { return i.certificateName("localhost:7400") != "" })
		i.mustRun("driftless", "context", "add", "kube", "localhost:7400",
			"--ca="+files+"/ca.crt", "--certificate="+files+"/tls.crt", "--key="+files+"/tls.key")
		if got := i.mustRun("driftless", "kv", "get", "kept"); got != "always" {
			i.Errorf("got %q, want always", got)
		}
		if _, err := runCommand("", "driftless", "cluster", "backup", "-"); err == nil || !strings.Contains(err.Error(), "operator") {
			i.Errorf("a backup ends with %v, want a refusal for want of an operator", err)
		}
	})
}

func (i *installation) checkChanges(application *tls.Config) {
	this := i.release
	i.then("a new application, a new server and the backup job fit in without a restart", func() {
		i.upgrade(this, "--wait", "--set=antiAffinity=preferred")
		before := i.uids(1, 2, 3)
		i.upgrade(this, "--wait", "--set=replicas=4,tls.applications={default,shop}",
			"--set=backup.schedule=@yearly,backup.carrier.image=driftless:"+this.version, `--set-json=backup.carrier.command=["/driftless","version"]`)
		i.kubectl("create", "job", "backup", "--from=cronjob/driftless-backup")
		i.kubectl("wait", "--for=condition=complete", "job/backup", "--timeout=5m")
		i.upgrade(this, "--wait", "--set=replicas=3")
		if !i.reads(i.applicationTLS("shop")) || !i.reads(application) {
			i.Error("one of the two applications can't read")
		}
		if after := i.uids(1, 2, 3); after != before {
			i.Errorf("the pods were\n%s\nand are\n%s", before, after)
		}
	})
	i.then("access rules restrict an application", func() {
		i.upgrade(this, "--wait", "--set=access=shop read kept")
		if shop, other := i.reads(i.applicationTLS("shop")), i.reads(application); !shop || other {
			i.Errorf("shop reads: %t, and the other application: %t, want only shop", shop, other)
		}
	})
	i.then("a new installation on the old volumes keeps the certificates, and does not start without the rules", func() {
		i.helm("uninstall", "driftless", "--wait", "--cascade=foreground")
		i.install()
		i.until("a server refuses to start", func() bool {
			said, _ := runCommand("", "kubectl", "logs", "driftless-1", "--namespace="+i.namespace)
			return strings.Contains(said, "has been protected by access rules")
		})
		i.upgrade(this, "--set=access=shop read kept")
		i.awaitRollout()
		if !i.reads(i.applicationTLS("shop")) || i.reads(application) {
			i.Error("the rules are not in force")
		}
	})
	i.then("access=none turns the rules off", func() {
		i.upgrade(this, "--wait", "--set=access=none")
		if !i.reads(application) {
			i.Error("the application can't read with the certificate of the first installation")
		}
	})
	i.then("a rotation locks the old certificates out", func() {
		i.kubectl("delete", "secrets", "--selector=driftless/ca=driftless-ca")
		i.upgrade(this, "--no-hooks")
		i.kubectl("delete", "pods", "--selector=app.kubernetes.io/component=server")
		i.awaitRollout()
		renewed := i.applicationTLS("default")
		i.until("the new certificate is served", func() bool { return i.reads(renewed) })
		application.RootCAs = renewed.RootCAs
		if i.reads(application) {
			i.Error("got the value with the old certificate, want a refusal")
		}
	})
}

func TestAppliedManifestsIssueOnlyTheCertificatesThatAreMissing(t *testing.T) {
	this := releaseNamed(t, "this")
	i := inNamespace(t, "manifests")
	apply := func(values string) {
		manifests := i.mustRun("helm", "template", "driftless", this.chart, "--namespace="+i.namespace, "--no-hooks",
			"--set=storage.size=1Gi,image.tag="+this.version, "--set="+values)
		i.mustRunWithInput(manifests, "kubectl", "apply", "--namespace="+i.namespace, "--filename=-")
	}
	apply("")
	i.awaitRollout()
	i.runInPod(1, "kv", "put", "kept", "always", "--timeout=1m")
	first := i.applicationTLS("default")
	apply("tls.applications={default,shop}")
	if !i.reads(i.applicationTLS("shop")) {
		t.Error("the new application can't read")
	}
	if now := i.applicationTLS("default"); !now.Certificates[0].Leaf.Equal(first.Certificates[0].Leaf) {
		t.Error("the second job has replaced a certificate")
	}

	// The peers' CA is lost with their Secret. A restarted server must still find the two that kept running.
	i.kubectl("delete", "secret", "driftless-peers")
	i.kubectl("delete", "jobs", "--selector=driftless/task=certificates")
	apply("")
	i.deleteServer("driftless-1")
	if !i.reads(first) {
		t.Error("the restarted server does not serve")
	}
}

func TestAPlaintextReleaseIsUpgradedOnlyIfItsSourceIsStated(t *testing.T) {
	previous, this := releaseNamed(t, "previous"), releaseNamed(t, "this")
	i := inNamespace(t, "plaintext")
	i.helmProgram = "helm"
	i.helm("install", "driftless", previous.chart, "--wait", "--set=storage.size=1Gi,image.tag="+previous.version)
	i.connect(nil)
	defer i.Close()
	i.work()
	defer i.clients.End()

	i.survives("upgrade without tls.source", 1, func(uint32) {
		state := func() string {
			return i.uids(1, 2, 3) + i.kubectl("get", "configmaps,secrets,statefulsets,deployments,jobs,roles", "--no-headers",
				"--output=custom-columns=:metadata.name,:metadata.generation,:metadata.labels,:data.driftless\\.yaml")
		}
		before := state()
		for _, values := range []string{"--reset-values", "--reuse-values", "--reset-then-reuse-values"} {
			_, err := runCommand("", "helm", "upgrade", "driftless", this.chart, "--namespace="+i.namespace, values, "--set=image.tag="+this.version)
			if err == nil || !strings.Contains(err.Error(), "tls.source=none") {
				i.Errorf("with %s, got %v, want a refusal that names tls.source=none", values, err)
			}
		}
		if after := state(); after != before {
			i.Errorf("the release was\n%s\nand is\n%s", before, after)
		}
	})
	i.survives("upgrade with tls.source=none", 1, func(uint32) {
		i.upgrade(this, "--wait", "--set=tls.source=none")
		i.expectImages(this.version, this.version, this.version)
	})
	i.clients.End()
	if err := i.clients.Judge(t.Context(), i.others); err != nil {
		t.Error(err)
	}
	i.report()

	for host, want := range map[string]string{
		"driftless": "200", "driftless.plaintext": "200", "driftless.plaintext.svc": "200", "driftless.plaintext.svc.cluster.local": "200",
		"driftless-1.driftless-peers": "200", "localhost": "200", "store.example.org": "4",
	} {
		for port, path := range map[string]string{":7400": "/v1/list", ":7500": "/metrics"} {
			if got := get(strings.Replace(i.address(1), ":7400", port, 1), "http://"+host+port+path, nil); !strings.HasPrefix(got, want) {
				t.Errorf("%s%s%s: got %.100q, want %s", host, port, path, got, want)
			}
		}
	}
}
