// Package linearizability checks the histories of a cluster's clients, in two ways.
//
// [Check] knows nothing of the cluster: it searches for an order of a history's
// operations that explains every response and agrees with real time, with Porcupine
// (Athalye's checker, after Wing, Gong and Lowe). Its input is a history of one
// register or one key, because linearizability is local: a history is linearizable if
// that of every object is (Herlihy and Wing), and the search is cheap only as long as
// few operations are concurrent. It gives up after [StepsMax] steps, or where more
// than [OperationsMax] operations come without a point at which the state is known,
// and then says [Undecided], which is not a pass.
//
// [Witness] uses the order in which the cluster applied commands, so it compares each response
// once, at a few nanoseconds an operation. It detects a violation sooner, but considers only the
// log's order: a history that only another order explains is wrong too.
//
// A client that gives up does not know whether its command took effect. Its operation
// has an unknown output, and may or may not have taken effect while it was open:
// forever, unless something tells when it is over, such as the response to a later
// command of the same session.
//
// Stable: programs that use this package keep working in every later release.
package linearizability
