package events

// A Kind is what an event of the simulation is about.
type Kind uint8

// The kinds of events.
const (
	Deliver      Kind = iota // value: the packet
	Wake                     // a node's deadline
	DiskComplete             // value: the write that becomes durable, or the operation of a log engine
	EndMarker                // a log engine is idle
	Apply                    // committed entries reach the state machine
	Restart
	Client
	Request             // value: the late request
	ReadAtDeposedLeader // a leader is asked for a read by lease when another was elected
	Operator
	AbortTransfer // a transfer is given up
	Fault         // a fault begins or ends
	OldCopyCheck  // value: what a server asks, answers or stores about the history of a store
	Hint          // value: the slot of the server that seems to be gone
	Kinds
)

// Names are the kinds' names in recordings.
var Names = [Kinds]string{
	Deliver: "deliver", Wake: "wake", DiskComplete: "complete", EndMarker: "seal", Apply: "apply", Restart: "restart",
	Client: "client", Request: "request", ReadAtDeposedLeader: "deposed", Operator: "operator", AbortTransfer: "abort",
	Fault: "nemesis", OldCopyCheck: "history", Hint: "hint",
}
