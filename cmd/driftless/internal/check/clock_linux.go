package check

import "syscall"

// checkClock reads the clock's state from the kernel with adjtimex(2).
func checkClock() *clockReport {
	const (
		unsynchronized = 0x40   // STA_UNSYNC
		nominalTick    = 10_000 // The tick is in microseconds. Each one changes the rate by 100 parts per million.
	)
	r := &clockReport{CountsSuspendedTime: true} // CLOCK_BOOTTIME counts suspended time, since Linux 2.6.39.
	var t syscall.Timex
	if _, err := syscall.Adjtimex(&t); err == nil {
		r.Synchronized = t.Status&unsynchronized == 0
		r.CorrectionPPM = float64(t.Freq)/(1<<16) + 100*float64(t.Tick-nominalTick)
	}
	return r
}
