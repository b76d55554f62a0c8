package session

// Overtaken is the name of [StaleSequence] in release 0.6.0.
//
// Deprecated: use StaleSequence.
const Overtaken = StaleSequence

// Slot is the name of [TableEntry] in release 0.6.0.
//
// Deprecated: use TableEntry.
type Slot = TableEntry
