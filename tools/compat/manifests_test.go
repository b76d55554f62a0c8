package main

import (
	"os"
	"strings"
	"testing"
)

func TestManifestsMayNotChangeWhatKubernetesRefusesOrOthersRelyOn(t *testing.T) {
	text, err := os.ReadFile("../../deploy/kubernetes/driftless.yaml")
	if err != nil {
		t.Fatal(err)
	}
	was, err := manifests(text)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ old, new, want string }{
		{"replicas: 3", "replicas: 5", ""},
		{"minReadySeconds: 6", "minReadySeconds: 3", ""},
		{`image: "driftless:`, `image: "driftless-next:`, ""},
		{"serviceName: driftless-peers", "serviceName: driftless-servers", "spec.serviceName was changed"},
		{"podManagementPolicy: Parallel", "podManagementPolicy: OrderedReady", "spec.podManagementPolicy was changed"},
		{"accessModes: [ReadWriteOnce]", "accessModes: [ReadWriteOncePod]", "spec.volumeClaimTemplates was changed"},
		{"app.kubernetes.io/component: server", "app.kubernetes.io/component: servers", "spec.selector was changed"},
		{"  podManagementPolicy: Parallel\n", "", "spec.podManagementPolicy was changed"},
		{"mountPath: /data", "mountPath: /var/data", "mount data is /var/data"},
		{"path: /readyz", "path: /ready", "readinessProbe is /ready at port admin"},
		{"containerPort: 7400", "containerPort: 7401", "port clients is 7401"},
		{"port: 7400", "port: 80", "port clients is 80"},
		{"clusterIP: None", "clusterIP: 10.0.0.1", "spec.clusterIP was changed"},
		{"  name: driftless-peers", "  name: driftless-servers", "Service driftless-peers is missing"},
		{"selector:\n    app", "selector:\n    new: label\n    app", "it no longer selects pods of StatefulSet driftless: label new is <nil>"},
	} {
		changed := strings.ReplaceAll(string(text), c.old, c.new)
		is, err := manifests([]byte(changed))
		if err != nil || changed == string(text) {
			t.Fatalf("%q: %v", c.new, err)
		}
		if found := strings.Join(upgradeProblems(was, is), "\n"); !strings.Contains(found, c.want) || c.want == "" && found != "" {
			t.Errorf("%q: %q", c.new, found)
		}
	}
}
