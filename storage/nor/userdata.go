package nor

// User data is bytes that a program stores beside the log, such as a node's
// history for detecting old copies. It is the body of a no-op record, which older
// programs skip.

// WriteUserData durably replaces the user data with at most [Memory.UserDataBytes] bytes.
func (l *Log) WriteUserData(data []byte) {
	assert(0 < len(data) && uint32(len(data)) <= l.memory.UserDataBytes, "user data must have a byte, and there must be room for it")
	if at := l.append(&header{kind: emptyRecord, size: uint32(len(data))}, data); at != 0 {
		l.userDataAt = Address(at)
	}
}

// ReadUserData reads as much of the user data as fits, and reports whether there is any. If not, into may hold corrupt bytes.
// It is lost if it is corrupt, or if a program without support for it has used the flash since. Such a program drops
// user data that no write follows, so an earlier version may be read instead.
func (l *Log) ReadUserData(into []byte) bool {
	var h header
	return l.userDataAt != 0 && l.readHeader(uint32(l.userDataAt), true, &h) && l.readBody(uint32(l.userDataAt), &h, 0, into)
}

// Sequence returns the current sector's sequence number. It rises with each
// Open and each full sector, even in programs without support for user data.
func (l *Log) Sequence() uint64 { return uint64(l.newest) }
