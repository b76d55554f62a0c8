package bank

import (
	"unsafe"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// Help names the lines that [Parse] understands.
const Help = `set NAME VALUE    give a value a name; it may have spaces
remove NAME       forget it
get NAME          what is the value?
switch RELAY on   or off
relays            which are on?
`

// Parse encodes a line as a command or query and returns its length, or 0 if
// the line is invalid.
func Parse(line, into []byte) (length int, question bool) {
	word, rest := cutWord(line)
	name, value := cutWord(rest)
	switch asString(word) {
	case "set":
		return PutSet(into, name, value), false
	case "remove":
		if len(value) == 0 {
			return PutRemove(into, name), false
		}
	case "get":
		if len(value) == 0 {
			return PutGet(into, name), true
		}
	case "switch":
		relay, ok := parseRelay(name)
		if on := asString(value) == "on"; ok && (on || asString(value) == "off") {
			return PutSwitch(into, relay, on), false
		}
	case "relays":
		if len(rest) == 0 {
			return PutGetRelays(into), true
		}
	}
	return 0, false
}

// asString aliases b as a string, because a conversion would allocate.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// cutWord takes the first word off a line, and the spaces around it.
func cutWord(line []byte) (word, rest []byte) {
	line = trim(line)
	end := 0
	for end < len(line) && line[end] != ' ' {
		end++
	}
	return line[:end], trim(line[end:])
}

func trim(line []byte) []byte {
	for len(line) > 0 && line[0] == ' ' {
		line = line[1:]
	}
	for len(line) > 0 && line[len(line)-1] == ' ' {
		line = line[:len(line)-1]
	}
	return line
}

func parseRelay(digits []byte) (uint8, bool) {
	relay := 0
	for _, d := range digits {
		if d < '0' || d > '9' || relay >= Relays {
			return 0, false
		}
		relay = 10*relay + int(d-'0')
	}
	return uint8(relay), len(digits) > 0 && relay < Relays
}

// A Screen receives text output. Write must not retain the bytes.
type Screen interface {
	Write(text []byte)
}

// Print writes a bank, register or session command as text.
func Print(to Screen, command []byte) {
	if len(command) == session.OpenBytes && !Owns(command) {
		writeString(to, "open a session")
		return
	}
	if id, sequence, wrapped, ok := session.ParseCommand(command); ok {
		writeNumber(to, "session ", id)
		writeNumber(to, " command ", sequence)
		writeString(to, ": ")
		command = wrapped
	}
	switch {
	case !Owns(command):
		printRegister(to, command)
	case len(command) == 3 && command[0] == switchRelay:
		writeNumber(to, "switch ", uint64(command[1]))
		writeString(to, [2]string{" off", " on"}[command[2]&1])
	default:
		name, value, ok := parseNamed(command)
		switch {
		case ok && command[0] == set:
			writeString(to, "set ")
			quote(to, name)
			writeString(to, " ")
			quote(to, value)
		case ok && command[0] == remove:
			writeString(to, "remove ")
			quote(to, name)
		default:
			writeString(to, "malformed")
		}
	}
}

func printRegister(to Screen, command []byte) {
	c, ok := register.ParseCommand(command)
	if !ok {
		writeString(to, "malformed")
		return
	}
	writeNumber(to, "register ", uint64(c.Register))
	switch c.Kind {
	case register.Write:
		writeNumber(to, " = ", c.Value)
	case register.Add:
		writeNumber(to, " += ", c.Value)
	case register.CompareAndSwap:
		writeNumber(to, ", if ", c.Expected)
		writeNumber(to, ", = ", c.Value)
	}
}

// PrintResponse writes a bank response as text: a quoted value, the numbers of
// the relays that are on, or the outcome.
func PrintResponse(to Screen, response []byte) {
	outcome, held := ParseResponse(response)
	switch outcome {
	case Done:
		quote(to, held)
	case Switched:
		writeString(to, "relays")
		on, _ := ParseRelays(held)
		for relay := range uint64(Relays) {
			if on>>relay&1 != 0 {
				writeNumber(to, " ", relay)
			}
		}
	default:
		writeString(to, outcome.String())
	}
}

// quote writes bytes in quotes, escaped to be unambiguous and fit on one line.
func quote(to Screen, bytes []byte) {
	writeString(to, `"`)
	for i, b := range bytes {
		switch {
		case b == '"' || b == '\\':
			writeString(to, `\`)
			to.Write(bytes[i : i+1])
		case b < ' ' || b > '~':
			writeString(to, `\x`)
			digit(to, b>>4)
			digit(to, b&15)
		default:
			to.Write(bytes[i : i+1])
		}
	}
	writeString(to, `"`)
}

func writeNumber(to Screen, before string, number uint64) {
	writeString(to, before)
	power := uint64(1)
	for number/power >= 10 {
		power *= 10
	}
	for ; power > 0; power /= 10 {
		digit(to, byte(number/power%10))
	}
}

func digit(to Screen, d byte) { writeString(to, "0123456789abcdef"[d:d+1]) }

func writeString(to Screen, text string) { to.Write(unsafe.Slice(unsafe.StringData(text), len(text))) }
