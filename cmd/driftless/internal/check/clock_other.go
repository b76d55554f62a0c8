//go:build !linux

package check

// checkClock reports no clock that counts suspended time: package server has one only on Linux.
func checkClock() *clockReport { return &clockReport{} }
