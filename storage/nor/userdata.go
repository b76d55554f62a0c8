package nor

// User data is bytes that a program stores beside the log, such as a node's
// history for detecting old copies. It is the body of a no-op record, which older
// programs skip.

// WriteUserData replaces the user data, which is a small value that the application stores next to the log. It blocks
// until the data is durable. If the flash fails, [Log.Durable] reports the failure. WriteUserData panics if data is
// empty, or longer than [Memory.UserDataBytes].
func (l *Log) WriteUserData(data []byte) {
	assert(0 < len(data) && uint32(len(data)) <= l.memory.UserDataBytes, "user data must have a byte, and there must be room for it")
	if at := l.append(&header{kind: emptyRecord, size: uint32(len(data))}, data); at != 0 {
		l.userDataAt = Address(at)
	}
}

// ReadUserData copies as much of the user data as fits to into, and reports whether there is any intact user data. If
// it returns false, into may hold corrupt bytes.
func (l *Log) ReadUserData(into []byte) bool {
	var h header
	return l.userDataAt != 0 && l.readHeader(uint32(l.userDataAt), true, &h) && l.readBody(uint32(l.userDataAt), &h, 0, into)
}

// Sequence returns the sequence number of the current sector. The number increases with each [Log.Open] and whenever a
// sector fills up, even under firmware that has no support for user data.
func (l *Log) Sequence() uint64 { return uint64(l.newest) }
