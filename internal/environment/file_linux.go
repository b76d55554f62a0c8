//go:build amd64 || arm64 || loong64 || ppc64le || riscv64 || s390x

package environment

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// allocate reserves space and makes the file that long, or leaves its size as it was: ext4 keeps what it had
// reserved when the space ran out, which would be all there was. A file system that can't
// reserve gets a file with holes: then only writing finds out that there is no space.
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

// overwriteInPlace has btrfs write over the blocks of a file, empty so far, where they are. Else each
// takes new space when it is written for the second time, whatever was reserved, and on a full disk there
// is none. Other file systems refuse, and need not be told.
func overwriteInPlace(fd int) {
	const noCopyOnWrite = 0x800000 // FS_NOCOW_FL
	if flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS); err == nil {
		_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|noCopyOnWrite))
	}
}

// syncData makes a file durable, but for its times.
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

// dropCache has the system forget what it has of a file in its cache and is not to be
// written.
func dropCache(file *os.File) error {
	return control(file, func(fd uintptr) error {
		if err := unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED); !errors.Is(err, syscall.EINVAL) {
			return err
		}
		return nil
	})
}

// control makes a system call on a file until it is not interrupted.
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
