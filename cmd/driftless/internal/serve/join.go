package serve

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/atomicfile"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/service"
)

// join makes the server a member as its settings say, and returns an error if it should exit.
//
// A file stays in place after it has done its job. If the directory is empty again later, the server must neither
// replace a member unnoticed, nor exit: it waits for the operator, who may want to replace it or recover into it.
func (c *Command) join(ctx context.Context, running *service.Service, configuration *service.Config) error {
	logger := configuration.Server.Logger
	record := c.joinRecord()
	isUsed := record != nil && record.exists()
	joiner := operator.Joiner{
		Service: running, Self: operator.Server{ID: c.ID, Address: c.clientAddress()}, Through: c.Join,
		Learner: c.Learner, Replace: c.Replace && !isUsed, Wait: c.Wait, TLS: configuration.ForwardTLS, Logger: logger,
	}
	err := joiner.Run(ctx)
	switch {
	case ctx.Err() != nil:
	case err != nil && isUsed:
		logger.Warn("a setting needs attention", "problem", fmt.Sprintf(
			"this server has joined by %s before, so it replaces no member now, and does not exit: %v", c.Config, err))
		joiner.Through = ""
		return joiner.Run(ctx)
	case err == nil && record != nil && !isUsed:
		if err := record.write(); err != nil {
			logger.Warn("a setting needs attention", "problem", fmt.Sprintf(
				"join would act again after a lost disk, because its use can't be recorded: %v; "+
					"set XDG_STATE_HOME to a writable folder, or remove join, id and replace from %s", err, c.Config))
		}
	}
	return err
}

// A joinRecord says that a server has been a member with a settings file. It is kept in the user's state directory,
// because it must outlive the data directory.
type joinRecord struct {
	name string
	text string // has the file's time, so that an operator who saves the file again asks anew
}

// joinRecord returns the record for these settings, or nil if they act at every start. Flags and variables do, since
// scripts repeat the same command for each lost disk.
func (c *Command) joinRecord() *joinRecord {
	if c.fromFile["join"] == "" || c.Replace && c.fromFile["replace"] == "" {
		return nil
	}
	if c.Wait && !c.Replace { // It neither replaces nor exits, so a record would change nothing.
		return nil
	}
	file, _ := filepath.Abs(string(c.Config)) // Stat reports a failure.
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return &joinRecord{
		name: fmt.Sprintf("%.8x-%d", sha256.Sum256([]byte(file)), c.ID),
		text: fmt.Sprintln(file, info.ModTime().UTC().Format(time.RFC3339Nano)),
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
