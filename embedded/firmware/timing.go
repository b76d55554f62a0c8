//go:build tinygo && (smartfusion2 || lm3s6965)

package main

import "github.com/driftless-raft/driftless/embedded/application"

// The typical times of an S25FL128S in nanoseconds. The test bench never takes longer, so its
// timing follows from them. A real board's follows from the maximum times.
const eraseTime, programTime = 130_000_000, 250_000

// timing is the same on both test benches, which form clusters together. Command boards repeats it.
var timing = application.TimingFor(eraseTime, programTime)
