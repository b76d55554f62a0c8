package application

// Run is the name of [RunBank] in release 0.6.0.
//
// Deprecated: use RunBank.
func Run(b *Board) { RunBank(b) }

// Start is the name of [StartBank] in release 0.6.0.
//
// Deprecated: use StartBank.
func Start(b *Board) { StartBank(b) }
