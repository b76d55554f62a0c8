package rights

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

const (
	ownSecrets = "tls.source=secret,tls.clientSecret=ours,tls.peerSecret=theirs"
	rules      = "access=shop write shop/"
	cronJob    = "backup.schedule=@daily,backup.carrier.image=carrier,backup.carrier.command={carry}"
)

// Each case installs a chart with some values. An upgrade with the values in forgetful must fail with the advice, and
// an upgrade with the values in stated must succeed.
var omissions = []struct{ chart, installed, forgetful, advice, stated string }{
	{previous, "", "", "tls.source=none", "tls.source=none"},
	{previous, ownSecrets, "", "secret or cert-manager", ownSecrets},
	{previous, ownSecrets + "," + rules, ownSecrets, "access=none", ownSecrets + "," + rules},
	{today, "tls.source=none", "", "tls.source=none", "tls.source=chart"},
	{today, ownSecrets, "", "secret or cert-manager", "tls.source=none"},
	{today, rules, "", "access=none", "access=none"},
	{today, rules, "tls.source=none", "access=none", "tls.source=none,access=none"},
	{today, ownSecrets + ",settings.operators=ada", ownSecrets, "settings.operators", ownSecrets + ",settings.operators=grace"},
	{today, "settings.backup-to=s3://bucket/prefix", "", "settings.backup-to", "settings.backup-to="},
	{today, cronJob, "", "backup.schedule", "backup.schedule="},
	{today, "networkPolicy.clients[0].podSelector.matchLabels.app=shop", "", "networkPolicy.clients", "networkPolicy.enabled=false"},
}

func TestAnUpgradeEndsAProtectionOnlyIfItsValuesSaySo(t *testing.T) {
	startAPIServer(t)
	for _, helm := range []string{"helm3", "helm"} {
		for n, o := range omissions {
			t.Run(fmt.Sprintf("%s/%d %s", helm, n, o.advice), func(t *testing.T) {
				r := newRelease(t, helm, fmt.Sprintf("%s-%d", helm, n), inNamespace)
				r.runHelm("install", "driftless", chartPath(t, o.chart), "--kube-context="+team, "--set="+o.installed)
				r.expectRefusal(o.advice, "--set=image.tag=new,"+o.forgetful)
				r.runHelm("upgrade", "driftless", today, "--kube-context="+team, "--no-hooks", "--set=image.tag=new,"+o.stated)
			})
		}
		t.Run(helm+"/reused values", func(t *testing.T) {
			r := newRelease(t, helm, helm+"-reused", inNamespace)
			r.runHelm("install", "driftless", chartPath(t, previous))
			r.expectRefusal("tls.source=none", "--reuse-values")
			r.expectRefusal("tls.source=none", "--reset-then-reuse-values")
			r.runHelm("upgrade", "driftless", today, "--no-hooks", "--reuse-values", "--set=tls.source=chart")
			if got := r.kubectl("", "get", "jobs", "--output=jsonpath={..args}"); !strings.Contains(got, "driftless-app-default") {
				t.Errorf("got the jobs %s, want a certificate for applications", got)
			}
		})
		t.Run(helm+"/nothing to lose", func(t *testing.T) {
			r := newRelease(t, helm, helm+"-nothing", inNamespace)
			r.runHelm("install", "driftless", today, "--set=access=none,settings.operators=ada,settings.backup-to=")
			r.runHelm("upgrade", "driftless", today, "--no-hooks", "--set=image.tag=new")
		})
	}
}

// expectRefusal checks that an upgrade fails with the advice, and that the release is as it was.
func (r *release) expectRefusal(advice, flag string) {
	r.t.Helper()
	state := func() string {
		return r.kubectl("", "get", "all,configmaps,secrets,roles,networkpolicies", "--output=jsonpath={.items[*].metadata.resourceVersion}")
	}
	before := state()
	said, err := exec.CommandContext(r.t.Context(), r.helm, "upgrade", "driftless", today, "--namespace="+r.namespace,
		"--kube-context="+team, "--timeout=5s", flag).CombinedOutput()
	if err == nil || !strings.Contains(string(said), "nothing was changed") || !strings.Contains(string(said), advice) {
		r.t.Errorf("with %s, got %v and %s, want a refusal that names %s", flag, err, said, advice)
	}
	if after := state(); after != before {
		r.t.Errorf("the objects had the versions %s, and have %s", before, after)
	}
}

func TestTheCertificatesJobHasRightsOnlyToItsOwnSecrets(t *testing.T) {
	startAPIServer(t)
	r := newRelease(t, "helm", "certificates", inNamespace)
	r.runHelm("install", "driftless", today, "--kube-context="+team)
	const job = "--as=system:serviceaccount:certificates:driftless-certificates"
	await(t, "auth", "can-i", "get", "secret/driftless-ca", job, "--namespace="+r.namespace)
	for name, allowed := range map[string]bool{"driftless-app-default": true, "other": false} {
		apply := exec.CommandContext(t.Context(), "kubectl", "apply", "--server-side", "--filename=-", job, "--namespace="+r.namespace)
		apply.Stdin = strings.NewReader("apiVersion: v1\nkind: Secret\nmetadata: {name: " + name + "}")
		if said, err := apply.CombinedOutput(); (err == nil) != allowed {
			t.Errorf("creating the Secret %s: got %s, want success: %t", name, said, allowed)
		}
	}
}
