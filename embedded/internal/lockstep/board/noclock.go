//go:build !(tinygo && smartfusion2)

package main

// Steps are measured only on a SmartFusion2.
func startClock()       {}
func stopClock() uint32 { return 0 }
