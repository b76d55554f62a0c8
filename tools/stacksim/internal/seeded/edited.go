//go:build stacksim

package seeded

import "runtime"

func init() {
	runtimeHooks.run = runtime.SeededRun
	runtimeHooks.setProcess = runtime.SeededSetProcess
	runtimeHooks.process = runtime.SeededProcess
	runtimeHooks.goroutines = runtime.SeededGoroutines
	runtimeHooks.collect = runtime.SeededCollect
}
