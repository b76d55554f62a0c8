package rights

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The current chart is named by its path. chartPath extracts the chart of the previous release from git.
const (
	previous = "previous"
	today    = "../../helm/driftless"
)

const (
	onDelete = "OnDelete"
	rolling  = "RollingUpdate"
	// newImage upgrades a release that has the previous chart's default, plaintext.
	newImage = "image.tag=new,tls.source=none"
)

// These are the two kinds of binding that can give the user team the role admin. The chart looks only at RoleBindings,
// so it can't detect a ClusterRoleBinding.
const (
	inNamespace = "rolebinding"
	inCluster   = "clusterrolebinding"
)

// A step installs or upgrades the release.
type step struct{ user, chart, values string }

var histories = []struct {
	claim, binding string
	steps          []step
	want           string
}{
	{
		"an administrator installs and scales", inNamespace,
		[]step{{team, today, ""}, {team, today, "replicas=5,tls.applications={shop}"}},
		onDelete,
	},
	{
		"an administrator upgrades", inNamespace,
		[]step{{team, previous, ""}, {team, today, newImage}},
		onDelete,
	},
	{
		"an administrator turns the rollout controller on", inNamespace,
		[]step{{team, previous, "rollout.enabled=false"}, {team, today, newImage}},
		onDelete,
	},
	{
		"even an unseen administrator keeps OnDelete", inCluster,
		[]step{{team, previous, "rollout.strategy=OnDelete"}, {team, today, newImage}},
		onDelete,
	},
	{
		"an administrator upgrades what root installed with RollingUpdate", inNamespace,
		[]step{{root, previous, "rollout.strategy=RollingUpdate"}, {team, today, newImage}, {team, today, "image.tag=newer,tls.source=none"}},
		rolling,
	},
	{
		"an administrator scales what root installed by choosing OnDelete", inNamespace,
		[]step{{root, previous, "rollout.strategy=RollingUpdate"}, {team, today, "replicas=5,rollout.strategy=OnDelete,tls.source=none"}},
		onDelete,
	},
	{
		"root can choose RollingUpdate for good", inNamespace,
		[]step{{team, today, ""}, {root, today, "rollout.strategy=RollingUpdate"}, {root, today, "replicas=5"}},
		rolling,
	},
	{
		"a namespace without its own administrator gets RollingUpdate", inCluster,
		[]step{{root, today, ""}},
		rolling,
	},
}

func TestTheChartAsksOnlyForRightsThatItsUserCanGrant(t *testing.T) {
	startAPIServer(t)
	for _, helm := range []string{"helm3", "helm"} {
		for n, h := range histories {
			t.Run(helm+"/"+h.claim, func(t *testing.T) {
				r := newRelease(t, helm, fmt.Sprintf("%s-%d", helm, n), h.binding)
				for i, s := range h.steps {
					r.take(s, i > 0)
				}
				r.expectStrategy(h.want)
			})
		}
	}
}

// A release is a Helm release in a namespace of its own.
type release struct {
	t               *testing.T
	helm, namespace string
}

func newRelease(t *testing.T, helm, namespace, binding string) *release {
	t.Helper()
	r := &release{t, helm, namespace}
	r.kubectl("", "create", "namespace", namespace)
	r.kubectl("", "create", binding, namespace, "--clusterrole=admin", "--user="+team)
	await(t, "auth", "can-i", "create", "roles", "--context="+team, "--namespace="+namespace)
	return r
}

func (r *release) kubectl(input string, arguments ...string) string {
	r.t.Helper()
	return run(r.t, input, "kubectl", append(arguments, "--namespace="+r.namespace)...)
}

func (r *release) expectStrategy(want string) {
	r.t.Helper()
	if got := r.kubectl("", "get", "statefulset/driftless", "--output=jsonpath={.spec.updateStrategy.type}"); got != want {
		r.t.Errorf("got the strategy %s, want %s", got, want)
	}
}

// take runs a step. Helm would wait forever for hook jobs, which can't complete without nodes. So take creates the
// hooks with kubectl as the step's user, and then runs Helm without hooks.
func (r *release) take(s step, upgrade bool) {
	r.t.Helper()
	helm := func(arguments ...string) string {
		return run(r.t, "", r.helm, append(arguments, "--namespace="+r.namespace, "--kube-context="+s.user)...)
	}
	chart := chartPath(r.t, s.chart)
	apply := []string{"upgrade", "--install", "driftless", chart, "--reset-values", "--set=" + s.values}
	if upgrade {
		// Mark the servers as ready, because the chart renders its upgrade hooks only for a bootstrapped cluster.
		r.kubectl("", "patch", "statefulset/driftless", "--subresource=status",
			`--patch={"status":{"replicas":3,"readyReplicas":3}}`)
		_, hooks, _ := strings.Cut(helm(append(apply, "--dry-run=server")...), "\nHOOKS:\n")
		hooks, _, _ = strings.Cut(hooks, "\nMANIFEST:\n")
		r.playHooks(s.user, hooks)
	}
	helm(append(apply, "--no-hooks")...)
}

// playHooks creates and deletes the upgrade hooks as the given user, to check that the user is allowed to. It also
// makes the change that the prepare job would make, because the upgrade depends on that change.
func (r *release) playHooks(user, hooks string) {
	r.t.Helper()
	var ofUpgrades strings.Builder
	for hook := range strings.SplitSeq(hooks, "\n---\n") {
		if strings.Contains(hook, "-upgrade") {
			ofUpgrades.WriteString(hook + "\n---\n")
		}
	}
	r.kubectl(ofUpgrades.String(), "create", "--filename=-", "--context="+user)
	if strings.Contains(hooks, "--prepare") {
		r.kubectl("", "patch", "statefulset/driftless", "--as=system:serviceaccount:"+r.namespace+":driftless-prepare",
			"--type=merge", `--patch={"spec":{"updateStrategy":{"rollingUpdate":null}}}`)
	}
	r.kubectl(ofUpgrades.String(), "delete", "--filename=-", "--context="+user, "--wait=false")
}

func chartPath(t *testing.T, chart string) string {
	t.Helper()
	if chart == today {
		return chart
	}
	released, err := os.ReadFile("../../../tools/compat/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(released))
	commit := words[len(words)-1]
	directory := t.TempDir()
	run(t, run(t, "", "git", "-C", "../../..", "archive", commit, "deploy/helm"), "tar", "-x", "-C", directory)
	return directory + "/deploy/helm/driftless"
}
