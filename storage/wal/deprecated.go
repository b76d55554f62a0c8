package wal

// MarkerFile is the name of [IdentityFile] in release 0.6.0.
//
// Deprecated: use IdentityFile.
const MarkerFile = IdentityFile

// Seal is the name of [Log.WriteEndMarker] in release 0.6.0.
//
// Deprecated: use WriteEndMarker.
func (l *Log) Seal() { l.WriteEndMarker() }

// Unsealed is the name of [Log.NeedsEndMarker] in release 0.6.0.
//
// Deprecated: use NeedsEndMarker.
func (l *Log) Unsealed() bool { return l.NeedsEndMarker() }
