package trace

// An Action is one event in a simulated cluster, with the choices drawn while it ran. A list of
// actions is a complete run: an unlisted message is lost, an unlisted timer fires late, an
// unlisted client stays idle.
type Action struct {
	Kind   string // the simulator's name of it, such as "deliver" or "wake"
	Server uint8  // from 1; 0 if no server is affected, or the choices select it
	At     uint64 // not before this true time, in nanoseconds since the start
	// Value depends on Kind: the sequence number of a delivered message among all sent, the
	// number of a completed write, or the kind of a fault.
	Value uint64
	// For a delivery: the sender, the message's kind, and its fields of the same names.
	From    uint8
	Message string
	Term    uint64
	Index   uint64
	Last    uint64
	// Choices are the simulator's random draws. After the last, it draws zeros, which never cause
	// a fault.
	Choices []uint64
}
