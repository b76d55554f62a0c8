package serve

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/atomicfile"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/service"
)

// join makes the server a member as its settings say, and returns an error if it should exit.
//
// Settings stay in place after they have done their job. If the directory is empty again later, the server must neither
// replace a member unnoticed, nor exit: it waits for the operator, who may want to replace it or recover into it.
func (c *Command) join(ctx context.Context, running *service.Service, configuration *service.Config) error {
	logger := configuration.Server.Logger
	record := c.joinRecord()
	isUsed := record != nil && record.exists()
	joiner := operator.Joiner{
		Service: running, Self: operator.Server{ID: c.ID, Address: c.clientAddress()}, Through: c.Join,
		Learner: c.Learner, Replace: c.Replace || c.ReplaceOnce && !isUsed, Wait: c.Wait,
		TLS: configuration.ForwardTLS, Logger: logger,
	}
	err := joiner.Run(ctx)
	switch {
	case ctx.Err() != nil:
	case err != nil && isUsed:
		logger.Warn("a setting needs attention", "problem", fmt.Sprintf(
			"this server has joined before, so it replaces no member now, and does not exit: %v", err))
		joiner.Through = ""
		return joiner.Run(ctx)
	case err == nil && record != nil && !isUsed:
		if err := record.write(); err != nil {
			logger.Warn("a setting needs attention", "problem", fmt.Sprintf(
				"join would act again after a lost disk, because its use can't be recorded: %v; "+
					"set XDG_STATE_HOME to a writable folder, or remove the settings for joining", err))
		}
	}
	return err
}

// A joinRecord says that a server has been a member with its settings. It is kept in the user's state directory,
// because it must outlive the data directory.
type joinRecord struct {
	name string
	text string // names the setting, since a server that has only joined may still replace once
}

// joinRecord returns the record for these settings, or nil if they act at every start. Earlier releases have promised
// that of replace, and scripts that pass join as a flag rely on its exit code.
func (c *Command) joinRecord() *joinRecord {
	setting := "replace-once"
	if !c.ReplaceOnce {
		if setting = "join"; c.Replace || c.Wait || c.fromFile[setting] == "" {
			return nil
		}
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
	return atomicfile.Replace(path, []byte(r.text))
}
