package soak

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"unsafe"
)

func TestAServerWhoseSyncsFailStopsWithAnErrorAndRestarts(t *testing.T) {
	needs(t, "strace")
	failSyncs := func(r *run, n *node) {
		tracer := exec.CommandContext(r.ctx, "strace", "-f", "-qq", "-o", os.DevNull, "-p", strconv.Itoa(n.ProcessID()),
			"-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EIO")
		r.must(tracer.Start())
		defer tracer.Wait() // It ends with the traced process, or with the run.
		r.expectExit(n, "input/output error")
		r.awaitProgress()
		r.start(n)
	}
	repeat(t, 2, step{name: "failing_syncs", description: "made the syncs of LEADER fail", do: failSyncs}, func(*run) {})
}

// An ext4Disk is a file system in an image file, which is mounted at a directory.
type ext4Disk struct{ directory string }

func (d ext4Disk) image() string { return d.directory + ".ext4" }

func (d ext4Disk) mount() error { return execute("mount", "-o", "loop", d.image(), d.directory) }

// failPower makes the file system lose all data that was not synced, and refuse all further requests.
func (d ext4Disk) failPower() error {
	const (
		shutdown   = 0x8004587d // EXT4_IOC_SHUTDOWN
		noLogFlush = 2
	)
	handle, err := os.Open(d.directory)
	if err != nil {
		return err
	}
	defer handle.Close()
	how := uint32(noLogFlush)
	if _, _, code := syscall.Syscall(syscall.SYS_IOCTL, handle.Fd(), shutdown, uintptr(unsafe.Pointer(&how))); code != 0 {
		return code
	}
	return nil
}

// restorePower replaces the file system by a copy of its image. A mount namespace that another program has made
// meanwhile keeps the first file system alive, and mounting the same file would return it.
func (d ext4Disk) restorePower() error {
	copied := d.image() + ".copy"
	return errors.Join(syscall.Unmount(d.directory, 0), execute("cp", "--sparse=always", d.image(), copied), os.Rename(copied, d.image()), d.mount())
}

func TestAcknowledgedWritesSurviveAPowerFailureOfAllServers(t *testing.T) {
	needs(t, "mkfs.ext4")
	var disks []ext4Disk
	for range 3 {
		d := ext4Disk{filepath.Join(t.TempDir(), "disk")}
		if err := errors.Join(os.Mkdir(d.directory, 0o700), execute("mkfs.ext4", "-q", "-F", d.image(), "256M"), d.mount()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(d.directory, syscall.MNT_DETACH) }) // If that fails, so does the removal of the directory.
		disks = append(disks, d)
	}
	failPower := func(r *run, _ *node) {
		r.awaitProgress()
		for _, d := range disks {
			r.must(d.failPower())
		}
		for i, n := range r.members {
			r.must(n.Kill()) // The server may have exited already, because its disk has failed.
			r.must(disks[i].restorePower())
		}
		r.start(r.members...)
	}
	repeat(t, 5, step{name: "power_failure", description: "cut the power of all disks", do: failPower}, func(r *run) {
		for i, n := range r.members {
			n.Directory = filepath.Join(disks[i].directory, "data")
		}
	})
}
