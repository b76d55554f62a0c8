//go:build unix

package emulator

import "time"

// Weather is the name of [FaultPolicy] in release 0.6.0.
//
// Deprecated: use FaultPolicy.
type Weather = FaultPolicy

// Clear is the name of [NoFaults] in release 0.6.0.
//
// Deprecated: use NoFaults.
func Clear(from, to int) []time.Duration { return NoFaults(from, to) }
