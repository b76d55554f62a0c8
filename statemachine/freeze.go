package statemachine

// A State is the state of a state machine at one moment, ready to be saved as a snapshot. [Freeze] returns a State.
//
// A State may also implement [io.WriterTo], to write the same bytes as Save without holding them all in memory. See
// [WriteState].
type State interface {
	// SnapshotBytes returns the number of bytes that Save writes, like [Machine.SnapshotBytes].
	SnapshotBytes() int
	// Save writes the snapshot to the start of into and returns its length, or 0 if into is too short, like
	// [Machine.Save].
	Save(into []byte) int
}

// A Freezer is a [Machine] whose state can be saved in the background. Without this optional interface, a server blocks
// commands and reads while Save runs. A [Streaming] state machine does not need it.
//
// A type that embeds a Freezer inherits its Freeze method, which captures only the embedded state. The function
// [Freeze] notices this if the sizes of the two snapshots differ. If the outer type's Save writes different bytes of
// the same length, the outer type needs its own Freeze method, or the snapshot of the embedded state machine is saved
// instead.
type Freezer interface {
	Machine
	// Freeze captures the current state. Another goroutine may save the result while the state machine applies further
	// commands or loads a snapshot, so those calls must not affect the result.
	Freeze() State
}

// Freeze captures the current state of m, so that the state can be saved later and by another goroutine. It uses m's
// own Freeze method if m is a [Freezer], also inside a [Declared]. Otherwise it saves the whole state into memory
// before it returns. No other goroutine may use m during the call.
//
// If m fails to save its state, the failure shows when the result is saved, for example as an error from [WriteState].
func Freeze(m Machine) State {
	m = undeclared(m)
	if f, can := m.(Freezer); can {
		// A state machine that embeds another inherits its Freeze, which leaves out the outer state. Different sizes
		// reveal that case. Measuring the size may be costly, so the comparison is skipped if the state names m as its
		// source.
		state := f.Freeze()
		if part, tells := state.(interface{ Source() Machine }); tells && part.Source() == m || state.SnapshotBytes() == m.SnapshotBytes() {
			return state
		}
	}
	s := savedState{bytes: make([]byte, m.SnapshotBytes())}
	s.count = m.Save(s.bytes)
	return &s
}

// A savedState is a snapshot in memory. If the state machine has saved a different number of bytes than it announced,
// Save returns that wrong count too, so that the caller sees the failure.
type savedState struct {
	bytes []byte
	count int
}

// SnapshotBytes implements [State].
func (s *savedState) SnapshotBytes() int { return len(s.bytes) }

// Save implements [State].
func (s *savedState) Save(into []byte) int {
	if len(into) < len(s.bytes) {
		return 0
	}
	copy(into, s.bytes)
	return s.count
}
