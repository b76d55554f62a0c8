//go:build tinygo && lm3s6965

package lm3s6965

// The registers of the watchdog.
const (
	watchdogLoad    = watchdogBase + 0x000
	watchdogControl = watchdogBase + 0x008
	watchdogClear   = watchdogBase + 0x00c

	watchdogCounts = 1 << 0
	watchdogResets = 1 << 1

	// watchdogClocks is four seconds. The watchdog resets the processor when it has counted down from this value twice.
	watchdogClocks = 4_000_000_000 / nanosecondsPerClock
)

// startWatchdog starts it; only a reset can stop it.
func startWatchdog() {
	register(watchdogLoad).Set(watchdogClocks)
	register(watchdogControl).Set(watchdogCounts | watchdogResets)
}

// Refresh restarts the watchdog. Without it the processor resets after eight
// seconds.
func (Processor) Refresh() { register(watchdogClear).Set(1) }
