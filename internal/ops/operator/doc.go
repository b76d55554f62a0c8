// Package operator has the procedures by which a cluster is created, changed, backed up and restored. The commands of
// `driftless cluster` call them, and so does the whole-stack simulator.
//
//	session, err := operator.Open(operator.Target{Servers: addresses})
//	defer session.Close()
//	done, err := session.Replace(ctx, operator.Server{ID: 2, Address: "10.0.0.2:7400"})
//
// Invariants:
//
//   - A procedure may be interrupted at any point, or stall for any time, without creating a second cluster or giving a
//     member a second vote.
//   - After an error for which [MayHaveHappened] is false, no key was changed and no cluster was created.
//   - Files and the network are reached only through the target's environment. Nothing is printed.
package operator
