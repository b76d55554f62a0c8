// Package typed makes a state machine of an ordinary Go type. Commands, questions, their results and snapshots are
// encoded as JSON.
//
//	type Counter struct{ Value int }
//
//	func (c *Counter) Apply(add int) (int, error) { c.Value += add; return c.Value, nil }
//	func (c *Counter) Query(struct{}) (int, error) { return c.Value, nil }
//
//	machine := typed.New(&Counter{})           // for service.Config.Machine or simtest.Subject
//	value, err := typed.Apply[int](ctx, c, 5) // by a client
//
// A server stands still while the state is encoded and copied for a snapshot, so this suits states of up to a few
// megabytes. It takes about three times as long if a type in the state encodes itself and holds a pointer, slice or map,
// as big.Int does. For more, or for another encoding, implement [statemachine.Machine]. docs/embed/first-program.md builds a
// whole program.
//
// Stable: programs that use this package keep working in every later release.
package typed
