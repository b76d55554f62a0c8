package proccluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// A Server is a server's addresses and paths, with which one process after another runs. They may be changed while the
// server is down.
type Server struct {
	Addresses
	Number    int    // counted from 1
	Directory string // for its data
	LogPath   string // receives the standard error of all its processes

	logs      *Logs
	smallDisk string // smallDisk is the mount point of the server's small disk, or empty.

	command *exec.Cmd
	gone    chan struct{} // closed when the process has ended; nil: the server is meant to be down
}

// Argument returns how the commands of an operator name the server.
func (s *Server) Argument() string { return fmt.Sprintf("%d=%s", s.Number, s.ClientAddress) }

// Launch starts the server's process, and does not wait for it. It should exit when its standard input closes.
func (s *Server) Launch(command *exec.Cmd) error {
	if s.gone != nil {
		return fmt.Errorf("server %d has a process already", s.Number)
	}
	file, err := os.OpenFile(s.LogPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666)
	if err != nil {
		return err
	}
	log, err := startWithPipes(command)
	if err != nil {
		return errors.Join(err, file.Close())
	}
	gone := make(chan struct{})
	s.command, s.gone = command, gone
	go func() {
		defer close(gone)
		if s.logs != nil {
			s.logs.read(s.Number, log, file)
		} else {
			_, _ = io.Copy(file, log)
		}
		_, _ = io.Copy(io.Discard, log) // the server must not block on a log that can't be written
		_ = file.Close()
		_ = command.Wait() // its ProcessState has the result
	}()
	return nil
}

// startWithPipes starts a command whose standard input stays open until the command or this process ends.
func startWithPipes(command *exec.Cmd) (log io.Reader, err error) {
	if _, err = command.StdinPipe(); err != nil {
		return nil, err
	}
	if log, err = command.StderrPipe(); err != nil {
		return nil, err
	}
	endWithParent(command)
	return log, command.Start()
}

// Start launches the server's process, and waits until it logs the message that it is ready.
func (s *Server) Start(ctx context.Context, command *exec.Cmd, ready string) error {
	before := s.logs.Length()
	if err := s.Launch(command); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout, finding("server %d does not start", s.Number))
	defer cancel()
	return s.Await(ctx, before, ready)
}

// Await waits until the server logs a message, ignoring the first after lines of all servers. It is a finding if the
// process ends without that message.
func (s *Server) Await(ctx context.Context, after int, message string) error {
	_, err := s.logs.await(ctx, after, HasMessage(s.Number, message), s.gone)
	if errors.Is(err, io.EOF) {
		return s.crash("")
	}
	return err
}

// Exited returns a channel that is closed when the process has ended. It returns nil if the process was killed or never
// started.
func (s *Server) Exited() <-chan struct{} { return s.gone }

// ProcessID returns the ID of the server's latest process.
func (s *Server) ProcessID() int { return s.command.Process.Pid }

// CheckRunning returns a finding if the process has ended by itself.
func (s *Server) CheckRunning() error {
	select {
	case <-s.gone:
		return s.crash("")
	default:
		return nil
	}
}

// crash returns the finding about a process that has ended. The detail follows its exit code.
func (s *Server) crash(detail string) error {
	if s.logs != nil {
		detail += ": " + s.logs.Last(s.Number, 0)
	}
	code := s.command.ProcessState.ExitCode()
	return finding("crashed: server %d has ended with exit code %d%s", s.Number, code, detail)
}

// Stop ends the process by SIGTERM, as a service manager does. Anything but a clean exit is a finding.
func (s *Server) Stop(ctx context.Context) error {
	if err := s.CheckRunning(); err != nil {
		return err
	}
	if runtime.GOOS == "windows" { // it has no such signal
		return s.Kill()
	}
	if err := s.signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(Timeout):
		return finding("silent: server %d has not ended %v after SIGTERM", s.Number, Timeout)
	case <-s.gone:
	}
	if !s.command.ProcessState.Success() {
		return s.crash(" after SIGTERM")
	}
	return s.Kill()
}

func (s *Server) signal(signal os.Signal) error {
	if s.gone == nil {
		return fmt.Errorf("server %d does not run", s.Number)
	}
	err := s.command.Process.Signal(signal)
	if errors.Is(err, os.ErrProcessDone) {
		<-s.gone
		return s.crash("")
	}
	return err
}

// Kill ends the process by SIGKILL, if there is one, and waits until it is gone.
func (s *Server) Kill() error {
	if s.gone == nil {
		return nil
	}
	err := s.command.Process.Kill()
	if errors.Is(err, os.ErrProcessDone) {
		err = nil
	}
	<-s.gone
	s.gone = nil
	return err
}

// Wipe kills the server and deletes its data.
func (s *Server) Wipe() error { return errors.Join(s.Kill(), os.RemoveAll(s.Directory)) }
