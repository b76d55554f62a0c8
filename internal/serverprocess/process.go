package serverprocess

import (
	"errors"
	"io"
	"os"
	"os/exec"
)

// A Process runs a server, which can be started again after it has ended.
type Process struct {
	Number  int    // the server's, in the logs
	Logs    *Logs  // receives its standard error; nil: only the file does
	LogPath string // the file with a copy, of all its starts

	command *exec.Cmd
	input   io.WriteCloser
	gone    chan struct{} // closed when the process has ended
	copy    *os.File
}

// Launch starts a command. If the command exits when its standard input
// closes, it cannot outlive this process.
func (p *Process) Launch(command *exec.Cmd) (err error) {
	input, err := command.StdinPipe()
	if err != nil {
		return err
	}
	log, err := command.StderrPipe()
	if err != nil {
		return err
	}
	if p.copy == nil {
		if p.copy, err = os.Create(p.LogPath); err != nil {
			return err
		}
	}
	if err := command.Start(); err != nil {
		return err
	}
	gone := make(chan struct{})
	p.command, p.input, p.gone = command, input, gone
	go func() {
		defer close(gone)
		if p.Logs != nil {
			p.Logs.read(p.Number, log, p.copy)
		} else if _, err := io.Copy(p.copy, log); err != nil {
			_, _ = io.Copy(io.Discard, log) // the server must not block on its log
		}
		_ = command.Wait() // ExitCode has the result
	}()
	return nil
}

// Exited is closed when the process has ended, and nil if it was killed or never started.
func (p *Process) Exited() <-chan struct{} { return p.gone }

// ID returns the process ID.
func (p *Process) ID() int { return p.command.Process.Pid }

// ExitCode is that of a process that has ended; -1 if it was by a signal.
func (p *Process) ExitCode() int { return p.command.ProcessState.ExitCode() }

// Write writes to the process's standard input.
func (p *Process) Write(text []byte) (int, error) { return p.input.Write(text) }

// Signal sends a signal to the process.
func (p *Process) Signal(s os.Signal) error { return p.command.Process.Signal(s) }

// Kill ends the process by SIGKILL, if it runs, and waits until it is gone.
func (p *Process) Kill() error {
	if p.gone == nil {
		return nil
	}
	err := p.command.Process.Kill()
	if errors.Is(err, os.ErrProcessDone) {
		err = nil
	}
	<-p.gone
	p.gone = nil
	return err
}

// Close kills the process, and closes the copy of its log.
func (p *Process) Close() error {
	err := p.Kill()
	if p.copy != nil {
		err = errors.Join(err, p.copy.Close())
	}
	return err
}
