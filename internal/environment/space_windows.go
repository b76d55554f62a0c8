package environment

import "golang.org/x/sys/windows"

// DiskSpace returns how many bytes can still be written to a directory's disk and the disk's size, or false if they are
// not known.
func DiskSpace(directory string) (free, size uint64, known bool) {
	name, err := windows.UTF16PtrFromString(directory)
	if err != nil {
		return 0, 0, false
	}
	err = windows.GetDiskFreeSpaceEx(name, &free, &size, nil)
	return free, size, err == nil
}
