//go:build !darwin && !linux

package admin

func diskSpace(string) (free, all uint64, known bool) { return 0, 0, false }
