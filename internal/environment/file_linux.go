//go:build amd64 || arm64 || loong64 || ppc64le || riscv64 || s390x

package environment

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// allocate extends a file to size and reserves the space. On failure it restores the earlier size, because ext4 keeps a
// partial reservation, which would use up all remaining space. A file system that can't reserve space gets a sparse
// file, so that a full disk shows only when the file is written.
func allocate(file *os.File, size int64) error {
	before, err := file.Stat()
	if err != nil {
		return err
	}
	err = control(file, func(fd uintptr) error {
		overwriteInPlace(int(fd))
		return syscall.Fallocate(int(fd), 0, 0, size)
	})
	if errors.Is(err, syscall.EOPNOTSUPP) || errors.Is(err, syscall.ENOSYS) {
		return file.Truncate(size)
	}
	if err != nil {
		return errors.Join(err, file.Truncate(before.Size()))
	}
	return nil
}

// overwriteInPlace turns off copy-on-write on btrfs for a file that is still empty. Otherwise each block would need new
// space when it is overwritten, despite the reservation, and a full disk has none. Other file systems refuse the flag,
// and don't need it.
func overwriteInPlace(fd int) {
	const noCopyOnWrite = 0x800000 // FS_NOCOW_FL
	if flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS); err == nil {
		_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|noCopyOnWrite))
	}
}

// syncData makes a file durable, except for its timestamps.
func syncData(file *os.File) error {
	return control(file, func(fd uintptr) error { return syscall.Fdatasync(int(fd)) })
}

// startWriteback has the system start to write a part of a file to the disk, and does not wait for that. If it fails,
// the next sync reports the error.
func startWriteback(file *os.File, offset, length int64) {
	_ = control(file, func(fd uintptr) error { return unix.SyncFileRange(int(fd), offset, length, unix.SYNC_FILE_RANGE_WRITE) })
}

// isLastReference reports whether a file is known to have no name, and to be open nowhere else: Linux grants a write
// lease only then.
func isLastReference(file *os.File) bool {
	var stat unix.Stat_t
	err := control(file, func(fd uintptr) error {
		if _, err := unix.FcntlInt(fd, unix.F_SETLEASE, unix.F_WRLCK); err != nil {
			return err
		}
		_, err := unix.FcntlInt(fd, unix.F_SETLEASE, unix.F_UNLCK)
		return errors.Join(err, unix.Fstat(int(fd), &stat))
	})
	return err == nil && stat.Nlink == 0
}

// dropCache evicts a file's pages from the page cache, except for those that are still to be written.
func dropCache(file *os.File) error {
	return control(file, func(fd uintptr) error {
		if err := unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED); !errors.Is(err, syscall.EINVAL) {
			return err
		}
		return nil
	})
}

// control makes a system call on a file, and repeats the call as long as it fails with EINTR.
func control(file *os.File, call func(fd uintptr) error) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	var result error
	err = raw.Control(func(fd uintptr) {
		for {
			result = call(fd)
			if !errors.Is(result, syscall.EINTR) {
				return
			}
		}
	})
	return errors.Join(err, result)
}
