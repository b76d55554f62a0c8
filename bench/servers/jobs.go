package servers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/driftless-raft/driftless/client"
)

// A JobResult is how often one system has done a job in a second: the median of its turns.
type JobResult struct {
	Job    string  `json:"job"`
	System string  `json:"system"`
	Second float64 `json:"perSecond"`
	// PassedMax is how often a waiter for a lock was passed at most, in any turn. Other jobs have none.
	PassedMax *int64 `json:"passedMax,omitempty"`
}

type job struct {
	name    string
	systems []system
	turn    func(c *cluster, length time.Duration) (jobTurn, error)
}

type jobTurn struct {
	perSecond float64
	passedMax *int64
}

// RunJobs compares transactions and locks with etcd's, and a machine on disk with hashicorp/raft.
func RunJobs(o *Options, report func([]JobResult) error) error {
	stores := []system{driftless(), etcd()}
	for _, j := range []job{
		{"transactions, 64 callers", stores, transact},
		{"handovers of a lock, 2 contenders", stores, contenders(2).turn},
		{"handovers of a lock, 20 contenders", stores, contenders(20).turn},
		{"handovers of a lock, 100 contenders", stores, contenders(100).turn},
		{"writes to bbolt, 64 callers", onBolt(), func(c *cluster, length time.Duration) (jobTurn, error) {
			done, err := (&load{Callers: 64, Bytes: 128}).runInProcess(c, length)
			return jobTurn{perSecond: cmp.Or(done, &turnResult{}).second}, err
		}},
	} {
		if !o.Only.MatchString(j.name) {
			continue
		}
		results, err := j.compare(o)
		if err == nil {
			err = report(results)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", j.name, err)
		}
	}
	return nil
}

func (j *job) compare(o *Options) (results []JobResult, err error) {
	folder, err := os.MkdirTemp(o.Folder, "driftless-bench-")
	if err != nil {
		return nil, err
	}
	var clusters []*cluster
	defer func() {
		for _, c := range clusters {
			for _, p := range c.processes {
				_ = p.kill() // Stopping in good order takes etcd long.
			}
		}
		err = errors.Join(err, os.RemoveAll(folder))
	}()
	for _, s := range j.systems {
		c, err := start(&s, &clusterConfig{folder: folder, nodes: nodes, election: electionTimeout})
		if err != nil {
			return nil, err
		}
		clusters = append(clusters, c)
	}
	turns := make([][]jobTurn, len(clusters))
	for turn := range o.Rounds * len(clusters) {
		at := turn % len(clusters)
		done, err := j.turn(clusters[at], o.Slice)
		if turns[at] = append(turns[at], done); err != nil {
			return nil, err
		}
	}
	for i, c := range clusters {
		results = append(results, j.resultOf(c.name, turns[i]))
	}
	return results, nil
}

func (j *job) resultOf(system string, turns []jobTurn) JobResult {
	result := JobResult{Job: j.name, System: system}
	var rates []float64
	for _, turn := range turns {
		rates = append(rates, turn.perSecond)
		if result.PassedMax == nil || *turn.passedMax > *result.PassedMax {
			result.PassedMax = turn.passedMax
		}
	}
	result.Second = median(rates)
	return result
}

// A coordinator is a store with transactions and locks.
type coordinator interface {
	store
	// swapPair stores two keys if the first has a revision, and returns its new one.
	swapPair(ctx context.Context, key string, revision uint64) (uint64, error)
	// locker returns a function that calls another under a lock.
	locker(ctx context.Context, name string) (func(func()) error, error)
}

func coordinatorOf(c *cluster) (coordinator, error) {
	s, err := c.connect(c.clients)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	connected, _ := s.(coordinator)
	return connected, putWithRetry(ctx, s, names[0], nil)
}

// repeatAll has each function called in a loop for some time.
func repeatAll(length time.Duration, steps []func() error) error {
	end, failures := time.Now().Add(length), make([]error, len(steps))
	var tasks sync.WaitGroup
	for i, step := range steps {
		tasks.Go(func() {
			for time.Now().Before(end) && failures[i] == nil {
				failures[i] = step()
			}
		})
	}
	tasks.Wait()
	return firstOf(failures)
}

func transact(c *cluster, length time.Duration) (jobTurn, error) {
	s, err := coordinatorOf(c)
	if err != nil {
		return jobTurn{}, err
	}
	var done atomic.Int64
	steps, begun := make([]func() error, 64), time.Now()
	for i := range steps {
		key, revision := fmt.Sprint(begun.UnixNano(), i), uint64(0)
		steps[i] = func() (err error) {
			done.Add(1)
			revision, err = s.swapPair(context.Background(), key, revision)
			return err
		}
	}
	err = repeatAll(length, steps)
	return jobTurn{perSecond: float64(done.Load()) / time.Since(begun).Seconds()}, errors.Join(err, s.close())
}

// contenders each have a client of their own. A lock that its last holder takes again is no handover.
type contenders int

func (n contenders) turn(c *cluster, length time.Duration) (jobTurn, error) {
	var holder, handovers atomic.Int64
	var queue waitingOrder
	var end time.Time
	var steps []func() error
	var clients []coordinator
	defer func() {
		for _, s := range clients {
			_ = s.close() // All is measured.
		}
	}()
	for i := range int64(n) {
		s, err := coordinatorOf(c)
		if err != nil {
			return jobTurn{}, err
		}
		clients = append(clients, s)
		locked, err := s.locker(context.Background(), "lock")
		if err != nil {
			return jobTurn{}, err
		}
		steps = append(steps, func() error {
			queue.arrive(i)
			return locked(func() {
				queue.serve(i)
				if holder.Swap(i) != i && time.Now().Before(end) {
					handovers.Add(1)
				}
			})
		})
	}
	end = time.Now().Add(length)
	err := repeatAll(length, steps)
	return jobTurn{float64(handovers.Load()) / length.Seconds(), &queue.passedMax}, err
}

// A waitingOrder counts how often a waiter is passed: a contender that has asked later gets the lock before it.
type waitingOrder struct {
	mutex     sync.Mutex
	waiters   []waiter // by arrival
	served    []int64  // the contenders that have had the lock
	passedMax int64
}

type waiter struct{ contender, passed int64 }

func (o *waitingOrder) arrive(contender int64) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.waiters = append(o.waiters, waiter{contender: contender})
}

func (o *waitingOrder) serve(contender int64) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	at := slices.IndexFunc(o.waiters, func(w waiter) bool { return w.contender == contender })
	// All first requests are made together, and reach the store in any order.
	if slices.Contains(o.served, contender) {
		for i := range at {
			o.waiters[i].passed++
		}
	} else {
		o.served = append(o.served, contender)
	}
	o.passedMax = max(o.passedMax, o.waiters[at].passed)
	o.waiters = slices.Delete(o.waiters, at, at+1)
}

var (
	pairValue    = valueOf(valueBytes)
	errCondition = errors.New("the condition does not hold")
)

func (s driftlessStore) swapPair(ctx context.Context, key string, revision uint64) (uint64, error) {
	done, err := s.Transact(ctx, []client.Condition{{Key: key, Revision: revision}},
		client.Change{Key: key + "+", Value: pairValue}, client.Change{Key: key, Value: pairValue})
	if !done.Applied {
		return 0, cmp.Or(err, errCondition)
	}
	return done.Revision, nil
}

func (s etcdStore) swapPair(ctx context.Context, key string, revision uint64) (uint64, error) {
	done, err := s.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", int64(revision))).
		Then(clientv3.OpPut(key+"+", string(pairValue)), clientv3.OpPut(key, string(pairValue))).Commit()
	if err != nil || !done.Succeeded {
		return 0, cmp.Or(err, errCondition)
	}
	return uint64(done.Header.Revision), nil
}

//nolint:unparam // The same method of etcdStore can fail.
func (s driftlessStore) locker(ctx context.Context, name string) (func(func()) error, error) {
	return func(do func()) error {
		lock, err := s.Lock(ctx, name, nil, time.Minute)
		if err != nil {
			return err
		}
		do()
		return lock.Unlock(ctx)
	}, nil
}

func (s etcdStore) locker(ctx context.Context, name string) (func(func()) error, error) {
	session, err := concurrency.NewSession(s.Client)
	return func(do func()) error {
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		do()
		return mutex.Unlock(ctx)
	}, err
}
