package environment

import (
	"syscall"
	"unsafe"

	"github.com/driftless-raft/driftless/raft"
)

const (
	hasBootTime   = true
	clockBootTime = 7 // CLOCK_BOOTTIME
)

// bootTime returns the time since the machine was started, including the time that it was suspended.
func bootTime() raft.Instant {
	var t syscall.Timespec
	if _, _, code := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBootTime, uintptr(unsafe.Pointer(&t)), 0); code != 0 {
		// Linux has had this clock since 2.6.39.
		panic("environment: the system has no CLOCK_BOOTTIME: " + code.Error())
	}
	return raft.Instant(t.Nano())
}
