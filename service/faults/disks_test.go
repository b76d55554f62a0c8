//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// mount mounts a file system at a server's directory.
func mount(t *testing.T, directory string, arguments ...string) {
	t.Helper()
	if err := os.MkdirAll(directory, 0o750); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "mount", append(arguments, directory)...).CombinedOutput(); err != nil {
		needs(t, fmt.Errorf("%w: %s", err, out), "a machine that mounts")
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(directory, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

func TestAServerWhoseSyncsFailStopsWithAnErrorAndRestarts(t *testing.T) {
	heavy(t)
	_, missing := exec.LookPath("strace")
	needs(t, missing, "strace")
	try(t, nil, func(t *trial) {
		for range 2 {
			leader, _, err := t.leader(t.Context())
			t.must(err)
			before := t.logs.Length()
			pid := strconv.Itoa(leader.ProcessID())
			tracer := exec.CommandContext(t.Context(), "strace", "-f", "-qq", "-o", "/dev/null", "-p", pid,
				"-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EIO")
			t.must(tracer.Start())
			line, err := t.logs.Await(t.Context(), before, proccluster.HasMessage(leader.Number, eventEnded))
			t.must(err)
			if !strings.Contains(line.Error, "input/output error") {
				t.Errorf("it ended with: %s", line.Error)
			}
			_ = tracer.Wait() // it ends with the traced process
			t.awaitProgress("the death of a disk")
			t.must(leader.Kill())
			t.must(leader.start(t.Context()))
		}
		t.follows()
	})
}

// failPower makes a file system lose all data that was not synced, and refuse all further
// requests.
func failPower(t *trial, directory string) {
	t.Helper()
	const (
		shutdown   = 0x8004587d // EXT4_IOC_SHUTDOWN
		noLogFlush = 2
	)
	handle, err := os.Open(directory)
	t.must(err)
	defer handle.Close()
	how := uint32(noLogFlush)
	if _, _, code := syscall.Syscall(syscall.SYS_IOCTL, handle.Fd(), shutdown, uintptr(unsafe.Pointer(&how))); code != 0 {
		t.Fatal(code)
	}
}

// restorePower replaces a file system that lost power by a copy of its image. A mount namespace that
// another program made meanwhile keeps the first one alive, and mounting the same file would return it.
func restorePower(t *trial, directory, image string) {
	t.Helper()
	t.must(syscall.Unmount(directory, 0))
	for _, command := range [][]string{
		{"cp", "--sparse=always", image, image + ".copy"},
		{"mv", image + ".copy", image},
		{"mount", "-o", "loop", image, directory},
	} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", command[0], err, out)
		}
	}
}

func TestAcknowledgedChangesSurviveAPowerFailureOfAllServers(t *testing.T) {
	heavy(t)
	needsRoot(t)
	_, missing := exec.LookPath("mkfs.ext4")
	needs(t, missing, "mkfs.ext4 (e2fsprogs)")
	image := func(p *process) string { return p.Directory + ".ext4" }
	try(t, func(c *cluster) {
		for _, p := range c.servers {
			file, err := os.Create(image(p))
			if err == nil {
				err = file.Truncate(256 << 20)
				_ = file.Close()
			}
			if err != nil {
				t.Fatal(err)
			}
			if out, err := exec.CommandContext(t.Context(), "mkfs.ext4", "-q", "-F", image(p)).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			mount(t, p.Directory, "-o", "loop", image(p))
		}
	}, func(t *trial) {
		for round := range 5 {
			t.awaitProgress(fmt.Sprintf("%d power failures", round))
			for _, p := range t.servers {
				failPower(t, p.Directory)
			}
			for _, p := range t.servers {
				t.must(p.Kill())
				restorePower(t, p.Directory, image(p))
			}
			for _, p := range t.servers {
				t.must(p.start(t.Context()))
			}
		}
		t.awaitProgress("the last power failure")
		t.follows()
	})
}
