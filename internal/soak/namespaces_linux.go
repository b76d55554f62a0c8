package soak

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// isolatedVariable is in the environment of a process that has a mount namespace of its own.
const isolatedVariable = "DRIFTLESS_SOAK_ISOLATED"

var pauseSignal, resumeSignal os.Signal = syscall.SIGSTOP, syscall.SIGCONT

// EnterMountNamespace restarts this program in a mount namespace of its own, so that its small disks vanish with it, however it ends.
// It returns nil in the restarted program, and otherwise why there can be no such namespace.
func EnterMountNamespace(program string) error {
	if os.Getenv(isolatedVariable) != "" {
		return nil
	}
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return fmt.Errorf("it needs unshare, of util-linux: %w", err)
	}
	for _, flags := range [][]string{{"--mount"}, {"--mount", "--map-root-user"}} {
		if err = tryUnshare(flags...); err == nil {
			return syscall.Exec(unshare, slices.Concat([]string{"unshare"}, flags, []string{program}, os.Args[1:]), append(os.Environ(), isolatedVariable+"=1"))
		}
	}
	return err
}

// tryUnshare returns why this process can't create namespaces, or nil.
func tryUnshare(flags ...string) error {
	if out, err := exec.Command("unshare", append(flags, "true")...).CombinedOutput(); err != nil {
		return fmt.Errorf("'unshare %s' fails: %w: %s", strings.Join(flags, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

func mountDisk(path string) error {
	return os.NewSyscallError("mount", syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprint("size=", diskBytes)))
}

func unmountDisk(path string) error { return syscall.Unmount(path, syscall.MNT_DETACH) }

// ownHost returns a loopback address for one run, so that a port stays free while its server is down.
func ownHost() string {
	return fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
}

// endWithParent has a child killed when this process ends: a server that is paused does not notice its closed input.
func endWithParent(command *exec.Cmd) {
	// In a group of its own it misses Ctrl-C, which could end it before this process knows why.
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

// tryClocks returns why a server can't get clocks of its own, or nil. Older kernels leave the program that unshare starts
// outside the new namespace.
func tryClocks() error {
	own, _ := os.Readlink("/proc/self/ns/time") // without it unshare fails too
	its, err := exec.Command("unshare", "--time", "readlink", "/proc/self/ns/time").CombinedOutput()
	if text := strings.TrimSpace(string(its)); err != nil || text == own {
		return fmt.Errorf("'unshare --time' gives a program no time namespace here: %s", cmp.Or(text, fmt.Sprint(err)))
	}
	return nil
}
