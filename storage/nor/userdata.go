package nor

// Notes are bytes that a program stores beside the log, such as a node's
// rollback detection state. They are the body of a no-op record, which older
// programs skip.

// Note durably replaces the notes with at most [Memory.Notes] bytes.
func (l *Log) Note(notes []byte) {
	assert(0 < len(notes) && uint32(len(notes)) <= l.memory.Notes, "notes must have a byte, and there must be room for them")
	if at := l.append(&header{kind: emptyRecord, size: uint32(len(notes))}, notes); at != 0 {
		l.notesAt = Place(at)
	}
}

// Notes reads as much of the notes as fits, and reports whether there are any.
// They are lost if they are corrupt, or if a program without support for notes
// has used the flash since.
func (l *Log) Notes(into []byte) bool {
	var h header
	return l.notesAt != 0 && l.readHeader(uint32(l.notesAt), true, &h) && l.readBody(uint32(l.notesAt), &h, 0, into)
}

// Sequence returns the current sector's sequence number. It rises with each
// Open and each full sector, even in programs without support for notes.
func (l *Log) Sequence() uint64 { return uint64(l.newest) }
