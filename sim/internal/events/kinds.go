package events

// A Kind says what happens at an event, and what the event's Value means.
type Kind uint8

// These are the kinds of events. The last constant, Kinds, is their number.
const (
	Deliver             Kind = iota // a message arrives; Value identifies the packet
	Wake                            // a node's deadline is reached
	DiskComplete                    // a write or a disk operation completes; Value is its number
	EndMarker                       // an idle write-ahead log may write the record that marks the end of the log
	Apply                           // a server applies its committed entries
	Restart                         // a stopped server starts
	Client                          // the clients may send their next request
	Request                         // a delayed duplicate of a command arrives; Value is its position in Workload.Late
	ReadAtDeposedLeader             // the servers that have not learned of the latest election receive reads
	Operator                        // the operator may change the membership, transfer leadership or take a snapshot
	AbortTransfer                   // a leadership transfer is aborted
	Fault                           // a fault begins or ends
	OldCopyCheck                    // a step of the check for an old copy of a disk; Value says which step
	Hint                            // a server learns that a peer seems to be gone; Value is the peer's slot
	Kinds
)

// Names are the kinds' names in recordings.
var Names = [Kinds]string{
	Deliver: "deliver", Wake: "wake", DiskComplete: "complete", EndMarker: "seal", Apply: "apply", Restart: "restart",
	Client: "client", Request: "request", ReadAtDeposedLeader: "deposed", Operator: "operator", AbortTransfer: "abort",
	Fault: "nemesis", OldCopyCheck: "history", Hint: "hint",
}
