package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// backUp takes a backup, and checks that it has all that was acknowledged before.
func (r *run) backUp(ctx context.Context) (file string, err error) {
	file, floor := r.path("backup"), r.clients.oldestAllowed()
	if err := os.RemoveAll(file); err != nil {
		return "", err
	}
	if err := r.cluster(ctx, "backup", file); err != nil {
		return "", err
	}
	saved, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	return file, r.clients.checkBackup(&floor, saved)
}

func (l *expectedValues) checkBackup(floor *versions, saved []byte) error {
	loaded := kv.New(1)
	if damage := loaded.Load(saved); damage != statemachine.Intact {
		return finding("lost: a backup can't be read: %v", damage)
	}
	var items []client.Item
	for key := range keys {
		if item, found := loaded.View().Get(keyName(key)); found {
			items = append(items, client.Item{Key: keyName(key), Value: item.Value})
		}
	}
	_, _, err := l.checkAll("a backup", floor, items)
	return err
}

// checkScheduled returns an error unless some backup in the folder has, for every key, at least the version in floor.
func (l *expectedValues) checkScheduled(floor *versions, folder string) error {
	files, err := os.ReadDir(folder)
	for _, file := range files {
		if !strings.HasSuffix(file.Name(), ".backup") {
			continue
		}
		var saved []byte
		if saved, err = os.ReadFile(filepath.Join(folder, file.Name())); err == nil {
			err = l.checkBackup(floor, saved)
		}
		if err == nil {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("%s has no recent scheduled backup", folder), err)
}

// checkBackups checks a scheduled backup and a new backup. The scheduled backup only has to be newer than the previous
// run of this step, so that the step seldom has to wait for it.
func (r *run) checkBackups(ctx context.Context, _ *node) error {
	if err := r.retry(ctx, func() error { return r.clients.checkScheduled(&r.backedUp, r.path("backups")) }); err != nil {
		return err
	}
	r.backedUp = r.clients.oldestAllowed()
	_, err := r.backUp(ctx)
	return err
}

// restore takes a backup, wipes all servers and restores the backup. It pauses the writers, since their writes after
// the backup would be lost by design. Readers and watchers continue.
func (r *run) restore(ctx context.Context, _ *node) error {
	return r.clients.withWritersPaused(ctx, func() error {
		file, err := r.backUp(ctx)
		for _, n := range r.nodes {
			if err == nil {
				err = errors.Join(n.CheckRunning(), n.Wipe())
			}
		}
		if err != nil {
			return err
		}
		return r.create(ctx, "restore", file)
	})
}
