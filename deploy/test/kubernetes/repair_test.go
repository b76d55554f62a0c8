package kubernetes

import (
	"strings"
	"testing"
)

func TestUpgradesRepairAFirstInstallationThatHasFailed(t *testing.T) {
	this := releaseNamed(t, "this")
	i := inNamespace(t, "repaired")
	helm := func(what, version string) {
		i.mustRun("helm", what, "driftless", this.chart, "--namespace=repaired", "--set=storage.size=1Gi,antiAffinity=preferred,image.tag="+version)
	}

	helm("install", "wrong")
	i.until("the image can't be had", func() bool { return strings.Contains(i.kubectl("get", "pods"), "ImagePull") })
	first := i.kubectl("get", "job/driftless-bootstrap", "--output=jsonpath={.metadata.uid}")
	helm("upgrade", "wrong-again")
	helm("upgrade", this.version)
	i.kubectl("delete", "pods", "--selector=app.kubernetes.io/component=server")
	i.kubectl("wait", "--for=condition=complete", "job/driftless-bootstrap-3", "--timeout=5m")
	i.awaitRollout()
	if got := i.kubectl("get", "job/driftless-bootstrap-3", "--output=jsonpath={.spec.template.spec.containers[0].env[0].value}"); got != first {
		t.Errorf("the third job continues the bootstrap %q, and the first one's was %q", got, first)
	}

	helm("upgrade", this.version)
	if jobs := i.kubectl("get", "jobs", "--selector=driftless/task!=certificates", "--output=name"); jobs != "" {
		t.Errorf("there is a cluster, and another would be founded if it were lost: %s", jobs)
	}
	i.mustRun("helm", "uninstall", "driftless", "--namespace=repaired", "--wait")
}
