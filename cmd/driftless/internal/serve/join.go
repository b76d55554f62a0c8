package serve

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/userfile"
	"github.com/driftless-raft/driftless/service"
)

// join makes the server a member as its settings say, and returns an error if it should exit.
//
// With join-once, a server whose directory is empty again neither replaces a member unnoticed, nor exits. It waits for
// the operator, who may want to replace it or recover into it. Without the setting, it does both.
func (c *Command) join(ctx context.Context, running *service.Service, configuration *service.Config) error {
	logger, record := configuration.Server.Logger, c.joinRecord()
	joiner := operator.Joiner{
		Service: running, Self: operator.Server{ID: c.ID, Address: c.clientAddress()}, Logger: logger,
		Learner: c.Learner, Replace: c.Replace, TLS: configuration.ForwardTLS,
	}
	if c.JoinOnce && record.exists() {
		return joiner.Run(ctx)
	}
	if c.Replace && !c.JoinOnce {
		problemsOf(running).Set(problems.Setting, "replace",
			"if this server loses its disk, it will replace itself unnoticed: set join-once, or remove the setting replace")
	}
	joiner.Through, joiner.Wait = c.Join, c.Wait
	err := joiner.Run(ctx)
	switch {
	case ctx.Err() != nil:
	case err != nil && c.fromFile["join"] != "":
		return fmt.Errorf("%w; this server waits for an operator if %s has no settings for joining", err, c.Config)
	case err == nil && c.JoinOnce:
		if err := record.write(); err != nil {
			problemsOf(running).Set(problems.Setting, "join-once", fmt.Sprintf(
				"join-once has no effect, because the join can't be recorded: %v; set XDG_STATE_HOME to "+
					"a writable directory", err))
		}
	}
	return err
}

// A joinRecord records that a server has already joined with its current settings. It is kept in the user's state
// directory, because it must outlive the data directory.
type joinRecord struct {
	name string
	text string // text names the setting, because a server that has only used join may still use replace once.
}

func (c *Command) joinRecord() *joinRecord {
	setting := "join"
	if c.Replace {
		setting = "replace"
	}
	directory, _ := filepath.Abs(c.Directory) // The server has opened it.
	return &joinRecord{
		name: fmt.Sprintf("%.8x-%d", sha256.Sum256([]byte(directory)), c.ID), text: fmt.Sprintln(setting, directory),
	}
}

func (r *joinRecord) path() (string, error) {
	state, err := contexts.StateDirectory()
	return filepath.Join(state, "joined", r.name), err
}

func (r *joinRecord) exists() bool {
	path, err := r.path()
	if err != nil {
		return false
	}
	text, err := os.ReadFile(path)
	return err == nil && string(text) == r.text
}

func (r *joinRecord) write() error {
	path, err := r.path()
	if err != nil {
		return err
	}
	return userfile.Replace(path, []byte(r.text))
}
