// Package application runs a Raft server on a board, with a serial shell, relays that at
// most one board drives, and a watchdog. A [Board] supplies the hardware, and a [Program]
// the state machine:
//
//	func main() {
//		application.RunProgram(&application.Board{Processor: processor{}, Serial: serial{}, …}, &program)
//	}
//
// [RunBank] runs the machine of package [github.com/driftless-raft/driftless/embedded/bank].
//
// A new board has no identity. It gets one from [Board.Founders], or when you type
// `bootstrap` or `join`.
//
// There is one application on a board, so it lives in package variables (memory.go). It runs on
// the host as well, allocates nothing, and links without a heap.
//
// Stable: programs that use this package keep working in every later release.
package application
