package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Kubernetes' own rolling update of a StatefulSet with the policy Parallel deletes a pod whatever the state of the pods
// with lower numbers, and ignores the disruption budget. So the chart's StatefulSet is OnDelete, and this command
// replaces the pods. It keeps no state: each step is decided from what Kubernetes and the servers say then.

const (
	rolloutInterval    = 2 * time.Second
	rolloutStepTimeout = time.Minute
	// keepAnnotation is the number of servers, from the first on, that stay as they are. It is part of the StatefulSet
	// so that it changes together with the pods' template.
	keepAnnotation = "driftless/keep"
)

type rolloutCommand struct {
	StatefulSet  string `arg:"" help:"Name of the servers' StatefulSet."`
	ReadyAddress string `default:":7500" placeholder:"HOST:PORT" help:"Address that answers HTTP with 200 while all pods are ready and none is left to replace (${default})."`
	Prepare      bool   `help:"Only remove the settings of Kubernetes' own rolling update from the StatefulSet, and exit."`
}

// Run replaces outdated pods until a signal ends the process.
func (r *rolloutCommand) Run(s streams) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	kubernetes, err := connectToKubernetes()
	if err != nil {
		return s.fail(exitUsage, err)
	}
	if r.Prepare {
		err = r.prepare(ctx, kubernetes)
	} else {
		err = r.follow(ctx, kubernetes, s)
	}
	if err != nil {
		return s.fail(exitFailed, err)
	}
	return nil
}

// prepare removes a default that Kubernetes refuses together with OnDelete, and that server-side apply can't remove.
func (r *rolloutCommand) prepare(ctx context.Context, k *kubernetesAPI) error {
	ctx, cancel := context.WithTimeout(ctx, rolloutStepTimeout)
	defer cancel()
	return k.request(ctx, http.MethodPatch, k.statefulSetPath(r.StatefulSet), `{"spec":{"updateStrategy":{"rollingUpdate":null}}}`, nil)
}

// follow takes one step after the other and prints each change of state. Helm and Argo CD wait for its readiness.
func (r *rolloutCommand) follow(ctx context.Context, k *kubernetesAPI, s streams) error {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", r.ReadyAddress)
	if err != nil {
		return err
	}
	var complete atomic.Bool
	probes := &http.Server{ReadHeaderTimeout: rolloutStepTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !complete.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = probes.Serve(listener) }) // it ends with Close
	defer serving.Wait()
	defer probes.Close() //nolint:errcheck // the process ends

	for last := ""; ; {
		replaced, err := r.step(ctx, k)
		complete.Store(replaced == nil && err == nil)
		state := "all pods are up to date and ready"
		if err != nil {
			state = "waiting: " + err.Error()
		} else if replaced != nil {
			state = "replacing " + replaced.name
		}
		if state != last && ctx.Err() == nil {
			last = state
			fmt.Fprintln(s.err, time.Now().UTC().Format(time.RFC3339), state)
		}
		if !sleep(ctx, rolloutInterval) {
			return nil
		}
	}
}

// step replaces at most one pod, and returns it. An error names the obstacle; neither means that nothing is left to do.
func (r *rolloutCommand) step(ctx context.Context, k *kubernetesAPI) (*serverPod, error) {
	ctx, cancel := context.WithTimeout(ctx, rolloutStepTimeout)
	defer cancel()
	pods, err := r.pods(ctx, k)
	if err != nil {
		return nil, err
	}
	next, err := nextPod(pods, func() (*clusterStatus, error) { return currentStatus(ctx) })
	if next == nil {
		return nil, err
	}
	return next, k.remove(ctx, next)
}

// pods returns the pods that the StatefulSet is to have, in the order of their IDs.
func (r *rolloutCommand) pods(ctx context.Context, k *kubernetesAPI) ([]serverPod, error) {
	var set statefulSet
	if err := k.request(ctx, http.MethodGet, k.statefulSetPath(r.StatefulSet), "", &set); err != nil {
		return nil, err
	}
	if set.Status.ObservedGeneration < set.Metadata.Generation {
		return nil, errors.New("the StatefulSet has just changed")
	}
	keep, err := strconv.ParseUint(cmp.Or(set.Metadata.Annotations[keepAnnotation], "0"), 10, 32)
	if err != nil {
		return nil, fmt.Errorf("the annotation %s must be a number of servers: %w", keepAnnotation, err)
	}
	var pods []serverPod
	for id := uint32(1); id <= set.Spec.Replicas; id++ {
		p, err := k.pod(ctx, r.StatefulSet, id, set.Status.UpdateRevision)
		if err != nil {
			return nil, err
		}
		p.outdated = p.outdated && uint64(id) > keep
		pods = append(pods, p)
	}
	return pods, nil
}

// currentStatus asks the servers of the current context. It reads the context anew, since an upgrade may change it.
func currentStatus(ctx context.Context) (*clusterStatus, error) {
	known, err := loadContext("")
	if err != nil {
		return nil, err
	}
	c, err := new(targetCluster).client(known)
	if err != nil {
		return nil, err
	}
	defer c.Close() //nolint:errcheck // no request is in flight
	return known.ownStatus(ctx, c)
}

// nextPod chooses the pod to replace: one whose server does not run, or else one that leaves no other server missing.
// An error names the obstacle; neither means that nothing is left to do.
func nextPod(pods []serverPod, ask func() (*clusterStatus, error)) (*serverPod, error) {
	var next *serverPod
	for i := range pods {
		switch p := &pods[i]; {
		case !p.present, !p.outdated && !p.ready: // the new template may be the cause, so no other pod gets it
			return nil, fmt.Errorf("pod %s is not ready", p.name)
		case p.outdated && (next == nil || next.running):
			next = p
		}
	}
	if next == nil || !next.running {
		return next, nil
	}
	status, err := ask()
	if err != nil {
		return nil, fmt.Errorf("no server answers (after a change of tls.source, delete the servers' pods together): %w", err)
	}
	if status.Leader == 0 || !status.Settled {
		return nil, errors.New("the cluster has no leader, or its members are being changed")
	}
	switch missing := missingServers(pods, status); {
	case len(missing) == 0:
		return next, nil
	case len(missing) == 1 && int(missing[0]) <= len(pods) && pods[missing[0]-1].outdated:
		return &pods[missing[0]-1], nil
	default:
		return nil, fmt.Errorf("these servers are missing: %v; see 'driftless cluster status'", missing)
	}
}

// missingServers lists the servers that a majority can't rely on. Readiness alone does not tell: the pod of a lost
// node counts as ready for most of a minute, and a voter that was scaled away has no pod, or will have none soon.
func missingServers(pods []serverPod, status *clusterStatus) []uint32 {
	var missing []uint32
	for i := range pods {
		if !pods[i].ready {
			missing = append(missing, pods[i].id)
		}
	}
	for i := range status.Servers {
		s := &status.Servers[i]
		follows := (s.Role == "leader" || s.Role == "follower") && s.Term == status.Term
		if s.Part != "learner" && (!follows || int(s.ID) > len(pods)) && !slices.Contains(missing, s.ID) {
			missing = append(missing, s.ID)
		}
	}
	slices.Sort(missing)
	return missing
}
