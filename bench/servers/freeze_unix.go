//go:build unix

package servers

import "syscall"

// freeze suspends the process. Its connections stay open.
func (p *process) freeze() error { return p.command.Process.Signal(syscall.SIGSTOP) }

// thaw resumes the process if it is suspended.
func (p *process) thaw() error { return p.command.Process.Signal(syscall.SIGCONT) }
