package soak

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// backUp takes a backup while clients work, checks that it has all that was acknowledged before, and returns its contents.
func (r *run) backUp(file string) *contents {
	before := r.read()
	r.must(os.RemoveAll(file))
	r.cluster("backup", file)
	held, err := checkBackup(file, before, r.clients.epoch.ledger)
	r.must(err)
	return held
}

// checkBackup returns the contents of a backup, which must follow from earlier contents of the store.
func checkBackup(file string, earlier *contents, since *ledger) (*contents, error) {
	saved, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	loaded := kv.New(1)
	if damage := loaded.Load(saved); damage != statemachine.Intact {
		return nil, finding("lost: a backup can't be read: %v", damage)
	}
	held := contentsOfView(loaded.View())
	return held, held.checkFollows("a backup", earlier, since)
}

// checkScheduled returns an error unless some backup in the folder follows from earlier contents of the store.
func checkScheduled(folder string, earlier *contents, since *ledger) error {
	files, err := os.ReadDir(folder)
	for _, file := range files {
		if !strings.HasSuffix(file.Name(), ".backup") {
			continue
		}
		if _, err = checkBackup(filepath.Join(folder, file.Name()), earlier, since); err == nil {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("%s has no recent scheduled backup", folder), err)
}

// checkBackups checks a new backup, and a scheduled backup that is newer than the last checkpoint.
func (r *run) checkBackups(*node) {
	r.backUp(r.path("backup"))
	r.retry(func() error { return checkScheduled(r.path("backups"), r.clients.checked, r.clients.epoch.ledger) })
}
