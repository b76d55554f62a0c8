//go:build !linux

package environment

import "syscall"

// setUserTimeout does nothing: other systems decide themselves when a silent connection ends.
func setUserTimeout(_, _ string, _ syscall.RawConn) error { return nil }
