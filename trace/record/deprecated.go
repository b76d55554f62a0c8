package record

// Anew is the name of [NodeStarted] in release 0.6.0.
//
// Deprecated: use NodeStarted.
const Anew = NodeStarted

// Memory is the name of [MoreState] in release 0.6.0.
//
// Deprecated: use MoreState.
const Memory = MoreState
