package statemachine

// A State is the state of a machine at one moment. Its methods are those of [Machine].
type State interface {
	SnapshotBytes() int
	Save(into []byte) int
}

// A Freezer is a machine that continues while its state of one moment is saved, so that a
// server need not stand still for a snapshot. A machine that embeds one, and whose Save writes
// other bytes of the same length, needs a Freeze of its own: else the embedded one's are saved.
type Freezer interface {
	Machine
	// Freeze returns the state as it is now, to be saved by another goroutine, whatever is
	// applied or loaded meanwhile.
	Freeze() State
}

// Freeze returns a machine's state as it is now. A machine that is not a [Freezer] is saved
// at once.
func Freeze(m Machine) State {
	m = undeclared(m)
	if f, can := m.(Freezer); can {
		// A machine that embeds another one inherits its Freeze, which leaves out the state around it. The sizes show
		// that. A state that names its machine saves the comparison, which may be costly.
		state := f.Freeze()
		if part, tells := state.(interface{ Source() Machine }); tells && part.Source() == m || state.SnapshotBytes() == m.SnapshotBytes() {
			return state
		}
	}
	s := savedState{bytes: make([]byte, m.SnapshotBytes())}
	s.count = m.Save(s.bytes)
	return &s
}

// savedState is a state in memory. If the machine has not saved as many bytes as it said, neither
// does this.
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
