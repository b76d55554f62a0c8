package session

import "encoding/binary"

// A command's first byte is its kind:
//
//	1                                         open a session
//	2, session (8 bytes), sequence (8 bytes), the wrapped state machine's command
//
// A response's first byte is a [Status]. [Opened] is followed by the session's ID (8 bytes), and [Done] by the wrapped
// state machine's response. Numbers are little endian.
const (
	openSession = 1
	inSession   = 2

	// HeaderBytes is the length of the header that [PutCommand] writes in front of the wrapped state machine's command.
	HeaderBytes = 17
	// OpenBytes is the length of the command that opens a session.
	OpenBytes = 1

	openedBytes = 9
)

// A Status says what has happened to a command. [ParseResponse] extracts it from a response of [Machine.Apply].
type Status uint8

// The statuses of responses.
const (
	// Opened means that a session has been opened. The response contains the session's ID.
	Opened Status = iota + 1
	// Done means that the command has been executed, either by this attempt or by an earlier attempt. The response
	// contains the wrapped state machine's response.
	Done
	// TooLong means that the command has been executed, but that its response is lost, because it was too long for
	// [Memory.Responses].
	TooLong
	// StaleSequence means that the session has already executed a command with a higher sequence number. This attempt
	// had no effect, and no retry will have any. Whether an earlier attempt was executed is unknown.
	StaleSequence
	// Ended means that the session has been evicted or has never existed, so the client must open a new session. This
	// attempt had no effect, and no retry will have any. Whether an earlier attempt was executed is unknown.
	Ended
	// Malformed means that the bytes are not a valid command, or that the sequence number is 0.
	Malformed
)

// String describes the status in a few words.
func (s Status) String() string {
	switch s {
	case Opened:
		return "opened"
	case Done:
		return "done"
	case TooLong:
		return "response too long"
	case StaleSequence:
		return "overtaken"
	case Ended:
		return "session ended"
	case Malformed:
		return "malformed"
	}
	return "unknown status"
}

// PutOpen encodes the command that opens a session, and returns its length, which is [OpenBytes]. It panics if into is
// empty. The response to the command contains the ID of the new session.
func PutOpen(into []byte) int {
	into[0] = openSession
	return OpenBytes
}

// PutCommand writes the header of a command to into[:HeaderBytes], and panics if into is too short for the header. The
// caller puts the wrapped state machine's command, of the given length, at offset [HeaderBytes]. PutCommand returns the
// length of both together.
//
// The argument session is the session's ID. The sequence number must be at least 1, and must increase with each new
// command of the session. A retry must use the same sequence number as the first attempt.
func PutCommand(into []byte, session, sequence uint64, length int) int {
	into[0] = inSession
	binary.LittleEndian.PutUint64(into[1:], session)
	binary.LittleEndian.PutUint64(into[9:], sequence)
	return HeaderBytes + length
}

// ParseCommand decodes a command from [PutCommand] into the session's ID, the sequence number and the wrapped state
// machine's command, which shares its memory with command. For any other bytes, including the command that opens a
// session, ok is false.
func ParseCommand(command []byte) (session, sequence uint64, wrapped []byte, ok bool) {
	if len(command) < HeaderBytes || command[0] != inSession {
		return 0, 0, nil, false
	}
	return binary.LittleEndian.Uint64(command[1:]), binary.LittleEndian.Uint64(command[9:]), command[HeaderBytes:], true
}

// ParseResponse decodes a response of [Machine.Apply]. If the status is [Opened], session is the ID of the new session.
// If the status is [Done], wrapped is the wrapped state machine's response, which shares its memory with response.
// Otherwise both are zero. An empty response, or an Opened response of the wrong length, is reported as [Malformed].
func ParseResponse(response []byte) (status Status, session uint64, wrapped []byte) {
	if len(response) == 0 {
		return Malformed, 0, nil
	}
	status = Status(response[0])
	switch {
	case status == Opened && len(response) == openedBytes:
		return Opened, binary.LittleEndian.Uint64(response[1:]), nil
	case status == Opened:
		return Malformed, 0, nil
	case status == Done:
		return Done, 0, response[1:]
	}
	return status, 0, nil
}
