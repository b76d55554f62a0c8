//go:build unix

package emulator

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// A Serial is the raw serial line of a running emulated board, or of a process on the host that stands in for a board.
type Serial struct {
	process *exec.Cmd
	in      io.WriteCloser
	out     *os.File
}

// StartSerial switches a board on.
func StartSerial(o *Options) (*Serial, error) {
	program, arguments := o.command()
	return StartProcess(program, arguments...)
}

// StartProcess starts a process whose serial line is its standard input and output.
func StartProcess(program string, arguments ...string) (*Serial, error) {
	s := &Serial{process: exec.Command(program, arguments...)}
	s.process.SysProcAttr = killWithParent()
	var err error
	if s.in, err = s.process.StdinPipe(); err != nil {
		return nil, err
	}
	out, theirs, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	s.out, s.process.Stdout = out, theirs
	if err = errors.Join(s.process.Start(), theirs.Close()); err != nil {
		return nil, fmt.Errorf("a board does not start: %w", errors.Join(err, out.Close()))
	}
	return s, nil
}

// Read implements [io.Reader].
func (s *Serial) Read(into []byte) (int, error) { return s.out.Read(into) }

// Write implements [io.Writer].
func (s *Serial) Write(bytes []byte) (int, error) { return s.in.Write(bytes) }

// SetReadDeadline limits how long Read waits.
func (s *Serial) SetReadDeadline(at time.Time) error { return s.out.SetReadDeadline(at) }

// Close takes the power away.
func (s *Serial) Close() error { return errors.Join(s.end(), s.release()) }

// end terminates the process. QEMU writes the flash image after it has
// acknowledged the write to the board, so SIGKILL would lose data. SIGTERM is
// as fast and flushes the image.
func (s *Serial) end() error {
	err := s.process.Process.Signal(syscall.SIGTERM)
	if err == nil {
		err = s.process.Process.Signal(syscall.SIGCONT) // it may be paused
	}
	if err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("a board can't be switched off: %w", err)
	}
	return nil
}

// release waits until the process has ended.
func (s *Serial) release() error {
	_ = s.process.Wait() // the exit status does not matter
	return s.out.Close()
}
