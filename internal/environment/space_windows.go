package environment

import "golang.org/x/sys/windows"

// freeBytes is how much can still be written to a directory's disk, or false if that is not
// known.
func freeBytes(directory string) (uint64, bool) {
	name, err := windows.UTF16PtrFromString(directory)
	if err != nil {
		return 0, false
	}
	var free uint64
	err = windows.GetDiskFreeSpaceEx(name, &free, nil, nil)
	return free, err == nil
}
