package environment

import (
	"hash/crc32"
	"io"
	"os"
	"runtime"
	"sync"
)

// Executable returns a checksum of the running executable, or 0 if that can't be read. With a simulated file system it
// is a constant, so that a seed runs alike in every build.
func (e Environment) Executable() uint32 {
	if e.FileSystem != nil {
		return 1
	}
	return executableChecksum()
}

var executableChecksum = sync.OnceValue(func() uint32 {
	path := "/proc/self/exe" // It is the running file even after an upgrade has put another file under its name.
	if runtime.GOOS != "linux" {
		path, _ = os.Executable()
	}
	file, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer file.Close() //nolint:errcheck // nothing was written
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, file); err != nil {
		return 0
	}
	return sum.Sum32()
})
