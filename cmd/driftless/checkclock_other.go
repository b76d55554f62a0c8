//go:build !linux

package main

// checkClock reports no clock that counts suspended time: package server has one only on Linux.
func checkClock() *clockReport { return &clockReport{} }
