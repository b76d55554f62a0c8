//go:build tinygo && (smartfusion2 || lm3s6965)

package main

import "github.com/driftless-raft/driftless/embedded/application"

// These are the typical times of an S25FL128S, in nanoseconds. The emulated flash never takes longer, so the test
// boards derive their timeouts from them. A real board must use the maximum times.
const eraseTime, programTime = 130_000_000, 250_000

// timing is the same on both kinds of test board, because they form clusters together. The command embedded/boards has
// a copy.
var timing = application.TimingFor(eraseTime, programTime)
