// Package kubernetes has the commands that only the Helm chart runs, and the part of the Kubernetes API that they need.
// `driftless cluster rollout` replaces the chart's pods, and stops a running server only while no other voter is
// missing. `driftless cluster issue-secrets` issues the chart's certificates.
package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/plainhttp"
)

// Kubernetes' own rolling update of a StatefulSet with the policy Parallel deletes a pod whatever the state of the pods
// with lower numbers, and ignores the disruption budget. So the chart turns that update off, and this command
// replaces the pods. It keeps no state: each step is decided from what Kubernetes and the servers say then.

const (
	rolloutInterval    = 2 * time.Second
	rolloutStepTimeout = time.Minute
	// clientsReturnTime is how long a restarted server runs before the next one stops. Clients dial it again within
	// five seconds. If the next server stopped sooner, many clients would need a TLS handshake at the same moment.
	clientsReturnTime = 6 * time.Second
)

// RolloutCommand is `driftless cluster rollout`.
type RolloutCommand struct {
	StatefulSet  string        `arg:"" help:"Name of the servers' StatefulSet."`
	ReadyAddress string        `default:":7500" placeholder:"HOST:PORT" help:"Address of an HTTP endpoint that returns 200 while all pods are ready and up to date (default: ${default})."`
	Prepare      bool          `help:"Only remove the built-in rolling update settings from the StatefulSet, then exit."`
	Hold         bool          `help:"Only save a manually set StatefulSet partition, so that an upgrade does not overwrite it, then exit."`
	Await        time.Duration `placeholder:"DURATION" help:"Only wait: exit with code 0 when the rollout completes or needs manual action, or after this time."`
}

// Run replaces outdated pods until a signal ends the process.
func (r *RolloutCommand) Run(s cli.Streams) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	kubernetes, err := connectToKubernetes()
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	switch {
	case r.Prepare:
		err = r.prepare(ctx, kubernetes)
	case r.Hold:
		err = r.hold(ctx, kubernetes)
	case r.Await != 0:
		r.await(ctx, kubernetes, s)
	default:
		err = r.follow(ctx, kubernetes, s)
	}
	if err != nil {
		return s.Fail(cli.ExitFailed, err)
	}
	return nil
}

// follow runs the rollout step by step, and prints each change of state. It serves a readiness probe that succeeds
// while the rollout is complete, which Helm and Argo CD wait for.
func (r *RolloutCommand) follow(ctx context.Context, k *kubernetesAPI, s cli.Streams) error {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", r.ReadyAddress)
	if err != nil {
		return err
	}
	var complete atomic.Bool
	probes := plainhttp.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !complete.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	var serving sync.WaitGroup
	serving.Go(func() { _ = probes.Serve(listener) }) // it ends with Close
	defer serving.Wait()
	defer probes.Close() //nolint:errcheck // the process ends

	for last := ""; ; {
		action, err := r.step(ctx, k)
		complete.Store(action.none() && err == nil)
		if state := rolloutState(action, err); state != last && ctx.Err() == nil {
			last = state
			fmt.Fprintln(s.Err, time.Now().UTC().Format(time.RFC3339), state)
		}
		if !environment.Sleep(ctx, rolloutInterval) {
			return nil
		}
	}
}

// A rolloutAction is the next thing to do. At most one field is set.
type rolloutAction struct {
	change  *statefulSetChange
	replace *serverPod
}

func (a rolloutAction) none() bool { return a == rolloutAction{} }

// A stuckError is an obstacle that is unlikely to pass without an operator.
type stuckError struct{ error }

func rolloutState(action rolloutAction, obstacle error) string {
	switch {
	case obstacle != nil:
		return "waiting: " + obstacle.Error()
	case action.none():
		return "all pods are up to date and ready"
	case action.replace != nil:
		return "replacing " + action.replace.name
	case action.change.currentRevision != "":
		return "new pods get revision " + action.change.currentRevision
	default:
		return fmt.Sprintf("the partition is %d, as an operator has set it", action.change.partition)
	}
}

// step takes at most one action, and returns it. An error names the obstacle. If there is neither an action nor an
// error, the rollout is complete.
func (r *RolloutCommand) step(ctx context.Context, k *kubernetesAPI) (rolloutAction, error) {
	ctx, cancel := context.WithTimeout(ctx, rolloutStepTimeout)
	defer cancel()
	set, action, err := r.plan(ctx, k)
	switch {
	case action.change != nil:
		err = k.change(ctx, set, action.change)
	case action.replace != nil:
		err = k.remove(ctx, action.replace)
	}
	return action, err
}

// plan reads the StatefulSet and the pods that it is to have, and decides on the next action.
func (r *RolloutCommand) plan(ctx context.Context, k *kubernetesAPI) (*statefulSet, rolloutAction, error) {
	set, err := k.statefulSet(ctx, r.StatefulSet)
	if err != nil {
		return nil, rolloutAction{}, err
	}
	kept, err := set.kept()
	if err != nil {
		return nil, rolloutAction{}, err
	}
	var pods []serverPod
	for id := uint32(1); id <= set.Spec.Replicas; id++ {
		p, err := k.pod(ctx, r.StatefulSet, id, set.Status.UpdateRevision)
		if err != nil {
			return nil, rolloutAction{}, err
		}
		p.outdated = p.outdated && id > kept
		pods = append(pods, p)
	}
	ask := func() (*clusterview.Status, error) { return CurrentStatus(ctx) }
	action, err := nextAction(os.Getenv(rolloutVariable), set, pods, ask)
	return set, action, err
}

// nextAction decides what the rollout with the given name does next. The pods must be in the order of their IDs.
func nextAction(name string, set *statefulSet, pods []serverPod, ask func() (*clusterview.Status, error)) (rolloutAction, error) {
	switch {
	case set.Status.ObservedGeneration < set.Metadata.Generation:
		return rolloutAction{}, errors.New("the StatefulSet has just changed")
	case set.held() && set.advanceRevision() != nil:
		return rolloutAction{change: set.advanceRevision()}, nil
	}
	action, err := nextReplacement(set, pods, ask)
	if err == nil && set.Metadata.Annotations[rolloutAnnotation] != name {
		// The rollout pod of the previous upgrade runs until the new rollout pod is ready, and may still have the old
		// settings, so it must not act. It still reports obstacles, because 'kubectl logs' shows the older pod of a
		// Deployment.
		return rolloutAction{}, errors.New("the next step is up to the newest pod of this Deployment")
	}
	return action, err
}

// nextReplacement decides who replaces which pod: the rollout itself, or Kubernetes under an operator's partition.
func nextReplacement(set *statefulSet, pods []serverPod, ask func() (*clusterview.Status, error)) (rolloutAction, error) {
	if !set.held() && !set.onDelete() {
		return leaveToKubernetes(set, pods)
	}
	next, err := nextPod(pods, ask)
	if next == nil || set.operatorsPartition() == 0 {
		return rolloutAction{replace: next}, err
	}
	if slices.ContainsFunc(pods[next.id:], func(p serverPod) bool { return p.outdated }) {
		return rolloutAction{}, fmt.Errorf("server %d is missing, and with a partition Kubernetes would replace a different pod first", next.id)
	}
	kept, err := set.kept()
	if err != nil {
		return rolloutAction{}, err
	}
	return rolloutAction{change: &statefulSetChange{partition: kept, savedPartition: kept}}, nil
}

// leaveToKubernetes decides while an operator's partition is in force. It replaces no pod, since Kubernetes might take
// another at the same moment.
func leaveToKubernetes(set *statefulSet, pods []serverPod) (rolloutAction, error) {
	if change := set.followOperator(); change != nil {
		return rolloutAction{change: change}, nil
	}
	for i := range pods {
		if p := &pods[i]; !p.present || !p.ready {
			return rolloutAction{}, notReady(p)
		}
	}
	if slices.ContainsFunc(pods, func(p serverPod) bool { return p.outdated }) {
		return rolloutAction{}, fmt.Errorf("the partition is %d, so Kubernetes replaces the pods", set.partition())
	}
	return rolloutAction{}, nil
}

func notReady(p *serverPod) error {
	err := fmt.Errorf("pod %s is not ready", p.name)
	if p.stuck {
		return stuckError{err}
	}
	return err
}

// CurrentStatus asks the servers of the current context. It reads the context anew, since an upgrade may change it.
func CurrentStatus(ctx context.Context) (*clusterview.Status, error) {
	known, err := connect.LoadContext("")
	if err != nil {
		return nil, err
	}
	own, err := new(connect.Flags).TargetOf(known)
	if err != nil {
		return nil, err
	}
	session, err := operator.Open(own)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	return session.Status(ctx)
}

// nextPod chooses the outdated pod to replace: preferably a pod whose server is not running, or else a pod whose server
// would be the only one missing. An error names the obstacle. If there is neither a pod nor an error, nothing is left
// to do.
func nextPod(pods []serverPod, ask func() (*clusterview.Status, error)) (*serverPod, error) {
	if next := podToRegainQuorum(pods); next != nil {
		return next, nil
	}
	var next *serverPod
	for i := range pods {
		switch p := &pods[i]; {
		case !p.present, !p.outdated && !p.ready: // the new template may be the cause, so no other pod gets it
			return nil, notReady(p)
		case p.outdated && (next == nil || next.running):
			next = p
		}
	}
	if next == nil || !next.running {
		return next, nil
	}
	status, err := ask()
	if err != nil {
		err = fmt.Errorf("no server answers (to keep plaintext, set tls.source=none; otherwise, "+
			"after a change of tls.source, delete the servers' pods together): %w", err)
		return nil, stuckError{err}
	}
	if status.Leader == 0 || !status.Settled {
		return nil, errors.New("the cluster has no leader, or its members are being changed")
	}
	switch missing := missingServers(pods, status); {
	case len(missing) == 0:
		if i := slices.IndexFunc(pods, func(p serverPod) bool { return p.justReady && p.id != next.id }); i >= 0 {
			return nil, fmt.Errorf("clients are still returning to pod %s", pods[i].name)
		}
		return next, nil
	case len(missing) == 1 && int(missing[0]) <= len(pods) && pods[missing[0]-1].outdated && !catchesUp(status, missing[0]):
		return &pods[missing[0]-1], nil
	default:
		return nil, fmt.Errorf("these servers are missing: %v; see 'driftless cluster status'", missing)
	}
}

// isJustReady reports whether clients may still be returning to a pod, given the age of its Ready condition. Kubernetes
// rounds the condition's time down to a second. That time is from the clock of the pod's node, so a time far in the
// future must not hold up the rollout.
func isJustReady(age time.Duration) bool { return age.Abs() < clientsReturnTime+time.Second }

// catchesUp reports whether a missing server is a learner that follows the leader. Its pod must not be replaced yet: an
// upgrade that also adds servers starts them with the old revision, and a server that is interrupted while it joins
// does not become a voter.
func catchesUp(status *clusterview.Status, id uint32) bool {
	for i := range status.Servers {
		if s := &status.Servers[i]; s.ID == id {
			return s.Part == "learner" && s.Term == status.Term
		}
	}
	return false
}

// podToRegainQuorum returns an outdated pod that is not running, if no pod is ready and all updated pods are running.
// The updated pods can't become ready without a quorum, so waiting for them would never end. This repairs pods that
// were deleted right after an upgrade, and came back before the revision was advanced.
func podToRegainQuorum(pods []serverPod) *serverPod {
	if slices.ContainsFunc(pods, func(p serverPod) bool { return p.ready || !p.present || !p.outdated && !p.running }) {
		return nil
	}
	if i := slices.IndexFunc(pods, func(p serverPod) bool { return !p.running }); i >= 0 {
		return &pods[i]
	}
	return nil
}

// missingServers lists the servers that a majority can't rely on. Readiness alone does not tell: the pod of a lost
// node counts as ready for most of a minute, and a voter that was scaled away has no pod, or will have none soon.
func missingServers(pods []serverPod, status *clusterview.Status) []uint32 {
	var missing []uint32
	for i := range pods {
		if !pods[i].ready {
			missing = append(missing, pods[i].id)
		}
	}
	for i := range status.Servers {
		s := &status.Servers[i]
		if s.Part != "learner" && (!status.Follows(s) || int(s.ID) > len(pods)) && !slices.Contains(missing, s.ID) {
			missing = append(missing, s.ID)
		}
	}
	slices.Sort(missing)
	return missing
}
