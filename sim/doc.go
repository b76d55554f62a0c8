// Package sim runs a cluster of the real core and driver in one thread, in
// virtual time, over a network, disks and clocks that misbehave, and checks at
// every event that Raft's guarantees hold.
//
//	result := sim.Run(7, sim.OptionsFromSeed(7, 0))
//	if result.Failure != nil {
//		fmt.Println(result.Failure.Rule, result.Failure.What)
//	}
//
// Every choice of a run (which fault, which delay, what a client does, where a
// crash falls) comes from one source of decisions, so a seed names a run exactly:
// the same seed gives the same hash on every machine. [OptionsFromSeed] turns a seed into
// [Options], of which each seed switches on some and leaves out others, and
// [Sweep] runs a range of seeds on all processors.
//
// A run has two phases. In the safety phase anything may fail. Then either all faults
// end, or only those within a surviving quorum while all other servers stay broken. The
// cluster must elect a leader, keep it, answer all pending requests and come to one log.
// docs/internals/simulator.md lists the faults and the other checks.
//
// This package is only the simulator's API. The main loop is in sim/internal/simulation, fault
// injection in sim/internal/faults, and the safety checks in sim/internal/invariants.
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package sim
