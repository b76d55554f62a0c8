//go:build stacksim

package seeded

import "runtime"

func init() {
	edited.run = runtime.SeededRun
	edited.setProcess = runtime.SeededSetProcess
	edited.process = runtime.SeededProcess
	edited.goroutines = runtime.SeededGoroutines
	edited.collect = runtime.SeededCollect
}
