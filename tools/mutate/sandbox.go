//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Mutated code may do anything, so it runs in a sandbox of Linux namespaces. The file system is read-only there, apart
// from one temporary directory, and the network has only a private loopback interface. When the sandboxed process
// exits, its child processes are killed.
const (
	sandboxName      = "mutate-sandbox" // If os.Args[0] has this value, the program enters the sandbox.
	exitNoSandbox    = 125
	diskMaxBytes     = 2 << 30
	memoryMaxBytes   = 3 << 30 // applies to each process separately
	outputMaxBytes   = 1 << 16
	recordInSandbox  = "/proc/1/fd/3"
	processorsOfTest = "2"
)

// A cost is the CPU time and the wall-clock time that a process has used, or may use.
type cost struct{ Processor, Elapsed time.Duration }

// A process is a program to run in the sandbox.
type process struct {
	arguments   []string
	directory   string
	temporary   string // an existing directory, over which the sandbox mounts an empty, writable file system
	environment []string
	record      *os.File // if not nil, a file that the process can write through the path recordInSandbox
	limit       cost
}

// An outcome is how a process ended.
type outcome struct {
	cost
	failed, hung bool
	output       string // the last outputMaxBytes that the process printed
}

// A tail keeps the last outputMaxBytes that were written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-outputMaxBytes):]
	return len(p), nil
}

// run runs the process in the sandbox. It returns an error only if the sandbox can't start or ctx ends. If the process
// itself fails, the outcome says so.
func (p *process) run(ctx context.Context) (outcome, error) {
	limited, cancel := context.WithTimeout(ctx, p.limit.Elapsed)
	defer cancel()
	var out tail
	command := exec.CommandContext(limited, "/proc/self/exe")
	command.Args = append([]string{sandboxName, strconv.Itoa(int(p.limit.Processor/time.Second) + 1)}, p.arguments...)
	command.Dir = p.directory
	command.Stdout = &out
	command.Stderr = &out
	command.Env = append(append(os.Environ(), p.environment...), "TMPDIR="+p.temporary, "GOMAXPROCS="+processorsOfTest)
	command.ExtraFiles = []*os.File{p.record}
	command.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	began := time.Now()
	err := command.Run()
	state := command.ProcessState
	if ctx.Err() != nil {
		return outcome{}, ctx.Err()
	}
	if state == nil || state.ExitCode() == exitNoSandbox {
		return outcome{}, fmt.Errorf("no sandbox, which needs Linux 5.12 and user namespaces: %w: %s", err, out)
	}
	took := cost{state.UserTime() + state.SystemTime(), time.Since(began)}
	return outcome{took, !state.Success(), !state.Exited(), string(out)}, nil
}

// enterSandbox returns at once, unless [process.run] started this process. In that case it sets up the mounts, the
// network and the resource limits, and then replaces this process with the program to run.
func enterSandbox() {
	if os.Args[0] != sandboxName {
		return
	}
	seconds, err := strconv.ParseUint(os.Args[1], 10, 64)
	err = errors.Join(err,
		unix.MountSetattr(unix.AT_FDCWD, "/", unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY, Propagation: unix.MS_PRIVATE}),
		unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""),
		unix.Mount("tmpfs", os.TempDir(), "tmpfs", 0, "size="+strconv.Itoa(diskMaxBytes>>20)+"m"),
		startLoopback(),
		unix.Setrlimit(unix.RLIMIT_CPU, &unix.Rlimit{Cur: seconds, Max: seconds}),
		unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: memoryMaxBytes, Max: memoryMaxBytes}),
	)
	if err == nil {
		err = unix.Exec(os.Args[2], os.Args[2:], os.Environ())
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(exitNoSandbox)
}

func startLoopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request)
}
