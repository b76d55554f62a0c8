package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/environment"
)

// stuckPatience is how long a rollout must seem to need an operator before Helm stops waiting for it.
const stuckPatience = 10 * time.Second

// prepare removes the StatefulSet's default rollingUpdate field. Kubernetes rejects that field together with the
// strategy OnDelete, and server-side apply can't remove it.
func (r *RolloutCommand) prepare(ctx context.Context, k *kubernetesAPI) error {
	ctx, cancel := context.WithTimeout(ctx, rolloutStepTimeout)
	defer cancel()
	const patch = `{"spec":{"updateStrategy":{"rollingUpdate":null}}}`
	return k.request(ctx, http.MethodPatch, k.statefulSetPath(r.StatefulSet), patch, nil)
}

// hold readies the existing StatefulSet before Helm applies a held StatefulSet (see partition.go) over it. If the
// StatefulSet changes meanwhile, hold fails and its Kubernetes job retries it.
func (r *RolloutCommand) hold(ctx context.Context, k *kubernetesAPI) error {
	ctx, cancel := context.WithTimeout(ctx, rolloutStepTimeout)
	defer cancel()
	set, err := k.statefulSet(ctx, r.StatefulSet)
	if errors.Is(err, errNoSuchObject) { // The StatefulSet was deleted in order to resize its volumes.
		return nil
	}
	if err != nil {
		return err
	}
	if change := set.beforeHolding(); change != nil {
		return k.change(ctx, set, change)
	}
	return nil
}

// await keeps Helm from returning while pods are being replaced, because 'kubectl rollout status' takes a held
// StatefulSet for complete whenever all its pods are ready. It never fails: an upgrade without --wait succeeds whatever
// becomes of the pods, and some repairs go on from there.
func (r *RolloutCommand) await(ctx context.Context, k *kubernetesAPI, s cli.Streams) {
	ctx, cancel := context.WithTimeout(ctx, r.Await)
	defer cancel()
	for moving := time.Now(); ; {
		set, action, err := r.plan(ctx, k)
		if action.change != nil && action.change.currentRevision != "" {
			// Advance the revision here, because the operator may delete pods next, while the rollout's own pod is
			// still waiting for a certificate.
			err = k.change(ctx, set, action.change)
		}
		if !errors.As(err, new(stuckError)) {
			moving = time.Now()
		}
		if action.none() && err == nil || time.Since(moving) > stuckPatience || !environment.Sleep(ctx, rolloutInterval) {
			fmt.Fprintln(s.Err, rolloutState(action, err))
			return
		}
	}
}
