package local

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/serve"
	"github.com/driftless-raft/driftless/internal/environment"
)

// A serverProcess is a server of a local cluster. It is restarted whenever it exits. It stops when its standard input is
// closed, so it never outlives its parent.
type serverProcess struct {
	name      string
	arguments []string
	log       string // the path of its log
	// started is called after each start, with a context that ends when the process exits.
	started  func(context.Context)
	downtime time.Duration // how long it stays down after the user has ended it
	id       atomic.Int64
}

const (
	restartPause    = 100 * time.Millisecond // doubled after each early exit
	restartPauseMax = 5 * time.Second
	stopTimeout     = 10 * time.Second // a process that takes longer to end is killed
)

// run keeps the process running until the context ends, and reports restarts.
func (p *serverProcess) run(ctx context.Context, notify func(string)) {
	pause, reported := restartPause, ""
	for {
		since := time.Now()
		err := p.runOnce(ctx)
		if ctx.Err() != nil {
			return
		}
		ran := time.Since(since)
		if ran > restartPauseMax {
			pause, reported = restartPause, ""
		}
		wait, why := pause, fmt.Sprintf("%s has exited: %s; restarting it", p.name, p.exitReason(err))
		if p.downtime > pause && !hasFailedToStart(err, ran) {
			wait, reported = p.downtime, ""
			why += fmt.Sprintf(" in %v. Until then, try '%s cluster status'", wait, cli.Invocation())
		}
		if why != reported {
			notify(why)
			reported = why
		}
		if !environment.Sleep(ctx, wait) {
			return
		}
		pause = min(2*pause, restartPauseMax)
	}
}

// hasFailedToStart reports whether a process could not be started, or soon exited with an error of its own. The exit
// code alone does not show that, because on Windows a killed process has an exit code too.
func hasFailedToStart(err error, ran time.Duration) bool {
	ended, hasRun := errors.AsType[*exec.ExitError](err)
	return err != nil && (!hasRun || ended.Exited() && ran <= restartPauseMax)
}

// runOnce starts the process and waits until it ends.
func (p *serverProcess) runOnce(ctx context.Context) error {
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // only the child writes to it
	program, err := os.Executable()
	if err != nil {
		return err
	}
	command := exec.CommandContext(ctx, program, p.arguments...)
	command.Stdout, command.Stderr, command.Env = log, log, withoutSettings(os.Environ())
	held, err := command.StdinPipe()
	if err != nil {
		return err
	}
	command.Cancel, command.WaitDelay = held.Close, stopTimeout
	if err := command.Start(); err != nil {
		return err
	}
	p.id.Store(int64(command.Process.Pid))
	living, end := context.WithCancel(ctx)
	var started sync.WaitGroup
	started.Go(func() { p.started(living) })
	err = command.Wait()
	end()
	started.Wait()
	return err
}

// withoutSettings removes the DRIFTLESS_ variables, which are meant for servers that the user starts.
func withoutSettings(environment []string) []string {
	var kept []string
	for _, variable := range environment {
		if !strings.HasPrefix(variable, serve.SettingsPrefix) {
			kept = append(kept, variable)
		}
	}
	return kept
}

// exitReason returns why the process has ended: its last log line if it exited with an error.
func (p *serverProcess) exitReason(err error) string {
	var ended *exec.ExitError
	if errors.As(err, &ended) && ended.Exited() {
		if line := lastLine(p.log); line != "" {
			return line
		}
	}
	if err == nil {
		return "it was stopped"
	}
	return err.Error()
}

// lastLine returns the last line of a log, or an empty string.
func lastLine(path string) string {
	const most = 4 << 10
	log, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer log.Close() //nolint:errcheck // it is only read
	if size, err := log.Seek(0, io.SeekEnd); err == nil && size > most {
		_, _ = log.Seek(-most, io.SeekEnd) // If the seek fails, the whole log is read.
	} else {
		_, _ = log.Seek(0, io.SeekStart)
	}
	text, _ := io.ReadAll(log) // After an error, the part that was read is good enough.
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	line, _ := strings.CutPrefix(string(lines[len(lines)-1]), "driftless: ")
	return line
}
