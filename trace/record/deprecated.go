package record

// Anew is the name of [NodeStarted] in release 0.6.0.
//
// Deprecated: use NodeStarted.
const Anew = NodeStarted
