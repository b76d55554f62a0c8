//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// What a new cluster starts with.
const (
	nothing    = "nothing"
	aBackup    = "a backup"
	aDirectory = "the directory of one server"
)

// replaceCluster returns a fault: all servers are lost, and an operator creates another cluster at their addresses. Clients
// and watchers have to find that out.
func replaceCluster(with string) func(context.Context, *experiment, *process, time.Duration) error {
	return func(ctx context.Context, e *experiment, leader *process, duration time.Duration) (err error) {
		e.generation.unsure++
		if _, err := e.generation.Put(ctx, "untouched", nil); err != nil { // firstRevision needs one such key.
			return err
		}
		inherited := kv.New(1).View()
		backup := filepath.Join(e.processes.Folder, fmt.Sprintf("%d.backup", e.generation.number))
		switch with {
		case aBackup:
			if inherited, err = e.backUp(ctx, backup); err != nil {
				return err
			}
		case aDirectory:
			if err := e.loseMajority(ctx, leader, duration); err != nil {
				return err
			}
		}
		if err := kill(e.servers...); err != nil {
			return err
		}
		old := e.generation
		old.end()
		directories := len(e.retired)
		for _, p := range e.all {
			if err := e.retire(p); err != nil {
				return err
			}
		}
		best, left, err := bestDirectory(e.retired[directories:])
		if err != nil {
			return err
		}
		command := []string{"cluster", "bootstrap"}
		switch with {
		case aBackup:
			command = []string{"cluster", "restore", "--timeout=60s", backup}
		case aDirectory:
			command, inherited = []string{"cluster", "recover", "--timeout=60s", best}, left
		}
		if err := e.create(ctx, command); err != nil {
			return err
		}
		if e.generation.began, err = e.firstRevision(ctx, inherited); err != nil {
			return err
		}
		old.group.End()
		old.left = &left
		e.generation.unsure += old.countInFlight()
		if err := e.checkHistory(ctx, old); err != nil {
			return err
		}
		return e.checkInherited(ctx, inherited, old)
	}
}

// firstRevision returns the revision with which the present cluster has begun. A restore numbers the keys in their
// order, and a change that was in flight can only have raised a revision.
func (e *experiment) firstRevision(ctx context.Context, inherited kv.View) (first uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	later := uint64(inherited.Items())
	for item := range inherited.Range("", "") {
		now, there, err := e.fresh.Get(ctx, item.Key, client.Linearizable)
		if later--; err != nil {
			return 0, verdict.FindingError(fmt.Sprintf("silent: a new cluster can't be read: %v", err))
		}
		if there && bytes.Equal(now.Value, item.Value) && (first == 0 || now.Revision+later < first) {
			first = now.Revision + later
		}
	}
	return first, nil
}

// backUp writes a backup while clients work, and returns its content.
func (e *experiment) backUp(ctx context.Context, name string) (kv.View, error) {
	if _, err := e.operator.Cluster(ctx, "backup", name); err != nil {
		return kv.View{}, err
	}
	bytes, err := os.ReadFile(name)
	if err != nil {
		return kv.View{}, err
	}
	held := kv.New(1)
	if damage := held.Load(bytes); damage != 0 {
		return kv.View{}, verdict.FindingError(fmt.Sprintf("lost: the backup %s is damaged: %v", name, damage))
	}
	return held.View(), e.awaitProgress(ctx, "a backup")
}

// bestDirectory reads the data of stopped servers, and returns the directory that the manual tells an operator to choose: the
// one whose last entry has the highest term and, among those, the highest index.
func bestDirectory(directories []string) (best string, left kv.View, err error) {
	var last *service.RecoveredData
	var failed error
	for _, directory := range directories {
		found, err := service.ReadForRecovery(directory)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		if last == nil || found.LastTerm > last.LastTerm || found.LastTerm == last.LastTerm && found.Last > last.Last {
			best, last = directory, found
		}
	}
	if last == nil {
		return "", kv.View{}, verdict.FindingError(fmt.Sprintf("lost: no directory can be read: %v", failed))
	}
	return best, last.LatestView, nil
}

// create starts empty servers, and has an operator create a cluster of them. Clients send requests from the start.
func (e *experiment) create(ctx context.Context, command []string) error {
	e.servers = slices.Clone(e.all[:len(e.servers)])
	for _, p := range e.servers {
		if err := p.start(ctx); err != nil {
			return err
		}
		command = append(command, p.Argument())
	}
	if err := e.startGeneration(e.generation.number + 1); err != nil {
		return err
	}
	cluster, err := e.runCreation(ctx, command...)
	if err != nil {
		return err
	}
	number, err := strconv.ParseUint(cluster, 16, 64)
	if err != nil {
		return err
	}
	e.watchers.generations.add(number, e.generation.number)
	return nil
}

// checkInherited compares the data with which the present cluster was created with what it has. Changes that were in flight
// when the old cluster ended may have been applied in this one.
func (e *experiment) checkInherited(ctx context.Context, expected kv.View, old *clusterGeneration) error {
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	found := map[string]string{}
	for next, more := (client.Range{}), true; more; {
		page, err := e.fresh.Range(ctx, next)
		if err != nil {
			return verdict.FindingError(fmt.Sprintf("silent: a new cluster can't be read: %v", err))
		}
		for _, item := range page.Items {
			next.After = item.Key
			if generationOf(item.Key) < e.generation.number && old.inFlight[item.Key] == 0 {
				found[item.Key] = string(item.Value)
			}
		}
		more = page.More
	}
	for item := range expected.Range("", "") {
		value, there := found[item.Key]
		if old.inFlight[item.Key] == 0 && (!there || value != string(item.Value)) {
			return verdict.FindingError(fmt.Sprintf("lost: the new cluster was created with the key %s, and has lost it or its value", item.Key))
		}
		delete(found, item.Key)
	}
	for key := range found {
		return verdict.FindingError(fmt.Sprintf("invented: the new cluster has the key %s, which it was not created with", key))
	}
	return nil
}
