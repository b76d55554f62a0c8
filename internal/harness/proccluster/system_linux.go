package proccluster

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// EnterNamespaces restarts this program in a mount namespace of its own, so that its small disks vanish with it,
// however it ends. If possible, the program also gets an empty network namespace, and must then call [NewNetwork]
// before it uses any socket. EnterNamespaces returns nil in the restarted program, and otherwise why there can be no
// mount namespace.
func EnterNamespaces(program string) error {
	if os.Getenv(isolatedVariable) != "" {
		return nil
	}
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return fmt.Errorf("it needs unshare, of util-linux: %w", err)
	}
	for _, flags := range [][]string{{"--mount"}, {"--mount", "--map-root-user"}} {
		if err = run("unshare", append(flags, "true")...); err != nil {
			continue
		}
		if run("unshare", slices.Concat(flags, []string{"--net", "ip"}, loopbackUp)...) == nil {
			flags = append(flags, "--net")
		}
		words := slices.Concat([]string{"unshare"}, flags, []string{program}, os.Args[1:])
		return syscall.Exec(unshare, words, append(os.Environ(), isolatedVariable+"=1"))
	}
	return err
}

func mount(path string, bytes int) error {
	return os.NewSyscallError("mount", syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprint("size=", bytes)))
}

func unmount(path string) error { return syscall.Unmount(path, syscall.MNT_DETACH) }

// CheckPause returns why a server can't be paused, or nil.
func CheckPause() error { return nil }

// Pause stops the server's process, without its knowledge.
func (s *Server) Pause() error { return s.signal(syscall.SIGSTOP) }

// Resume lets a paused process continue.
func (s *Server) Resume() error { return s.signal(syscall.SIGCONT) }

// endWithParent has a child killed when this process ends: a server that is paused does not notice its closed input.
func endWithParent(command *exec.Cmd) {
	// In its own process group the child does not get Ctrl-C, which could end it before this process knows why.
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

// CheckClocks returns why a server can't get clocks of its own, or nil. Older kernels leave the program that
// unshare starts outside the new namespace.
func CheckClocks() error {
	own, _ := os.Readlink("/proc/self/ns/time") // without it unshare fails too
	its, err := exec.Command("unshare", "--time", "readlink", "/proc/self/ns/time").CombinedOutput()
	if text := strings.TrimSpace(string(its)); err != nil || text == own {
		return fmt.Errorf("'unshare --time' gives a program no time namespace here: %s", cmp.Or(text, fmt.Sprint(err)))
	}
	return nil
}
