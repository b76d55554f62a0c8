package kubernetes

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/certificate"
)

// certificateKind defines cert-manager's resource Certificate, so that the chart can be installed without cert-manager.
// The test issues the requested certificates itself.
const certificateKind = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: certificates.cert-manager.io}
spec:
  group: cert-manager.io
  scope: Namespaced
  names: {kind: Certificate, plural: certificates}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

func TestTLSIsTurnedOnAndOffInARunningRelease(t *testing.T) {
	this := releaseNamed(t, "this")
	i := inNamespace(t, "secured")
	var err error
	if i.authority, err = certificate.NewAuthority("test"); err != nil {
		t.Fatal(err)
	}
	i.mustRunWithInput(certificateKind, "kubectl", "apply", "--filename=-")
	i.mustRun("helm", "install", "driftless", this.chart, "--namespace=secured", "--wait", "--timeout=10m", "--set=storage.size=1Gi,tls.source=none,image.tag="+this.version)
	i.runInPod(1, "kv", "put", "kept", "always", "--timeout=1m")

	for _, source := range []string{"cert-manager", "none", "chart"} {
		if source == "chart" { // The Secrets of the earlier source have the names that the chart's job would use.
			i.kubectl("delete", "secrets", "driftless-clients", "driftless-peers")
		}
		i.spares([]uint32{1, 2, 3}, "after a change of tls.source", func() {
			notes := i.upgrade(this, "--set=tls.issuer.name=ours,tls.source="+source)
			if !strings.Contains(notes, "Replace them together") {
				t.Errorf("the notes lack the next step: %s", notes)
			}
			for order := range strings.Lines(i.kubectl("get", "certificates", `--output=jsonpath={range .items[*]}{.spec.secretName} {.spec.dnsNames[*]}{"\n"}{end}`)) {
				words := strings.Fields(order)
				i.secret("secured", words[0], "issued", words[1:]...)
			}
		})
		i.kubectl("delete", "pods", "--selector=app.kubernetes.io/component=server")
		i.awaitRollout()
		if got := i.runInPod(1, "kv", "get", "kept", "--timeout=1m"); got != "always" {
			t.Errorf("with tls.source=%q the key has the value %q", source, got)
		}
		want := map[string]string{"cert-manager": "issued", "none": "", "chart": "driftless-server"}[source]
		if got := i.certificateName(i.address(1)); got != want {
			t.Errorf("with tls.source=%q the server shows the certificate %q, want %q", source, got, want)
		}
	}
}
