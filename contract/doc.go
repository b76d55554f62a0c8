// Package contract holds the scenarios that the core must pass wherever it runs: in the
// simulator, on boards and in servers. They can test any other Raft implementation too.
//
// A scenario is written once, for all implementations: it starts a cluster, injects faults and
// states the expected outcome. It counts time in election timeouts and waits for conditions,
// never for a fixed time. Every scenario ends with the same checks: the servers applied the same
// commands in the same order, each acknowledged one once; the clients' history is linearizable;
// no term had two leaders.
//
// An implementation provides a [Runner], which starts clusters and lists the capabilities it
// lacks. Each [Cluster] can advance time, crash servers, cut links and send requests. Nothing
// inspects a server's memory, so all of it works over a network or a serial line. The servers run
// the state machine of [NewMachine].
//
//	func TestMyRaftKeepsTheContract(t *testing.T) {
//		contract.Run(t, myRunner{})
//	}
//
// docs/internals/contract.md has a guide, and the results of each implementation.
//
// Stable: programs that use this package keep working in every later release.
package contract
