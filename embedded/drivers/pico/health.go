//go:build tinygo && pico && w5500

package pico

import "github.com/driftless-raft/driftless/embedded/application"

// A condition is what the console says about the Ethernet. embedded/drivers/pico/README.md explains each.
type condition string

const (
	linkUp        condition = "link up"
	linkDown      condition = "no link"
	noAnswer      condition = "the W5500 does not answer"
	lostSettings  condition = "the W5500 lost its settings"
	sendFailed    condition = "the W5500 failed to send"
	receiveFailed condition = "the W5500 failed to receive"
	badInterrupt  condition = "the interrupt on GP21 does not work"
	silence       condition = "no frame from a member for 30 s"
)

// These times are in microseconds.
const (
	// checkEvery is also the time that the chip gets to start after a reset.
	checkEvery = 250_000
	// A chip may stop receiving while its registers look right, so it is reset after silenceMax without a frame. The
	// time is long, because a reset takes the link down for seconds, and the peers may only be switched off.
	silenceMax     = 30_000_000
	keepAliveEvery = silenceMax / 5
	// firstSilenceMax replaces silenceMax for a new link. A switch with a spanning tree blocks a new link for up to 50
	// seconds, and each reset begins that wait again. The link still works for more than half of firstSilenceMax, so
	// boards that were started at different times reach each other.
	firstSilenceMax = 120_000_000
	// Faults belong to a series if they are less than seriesGap apart.
	seriesGap = 10_000_000
)

const seriesMax, vainWakeupsMax = 3, 100

// chipHealth notices the faults of the W5500, repairs them and reports them. It needs no timer,
// because the application calls Receive at least once a second.
type chipHealth struct {
	open, linked                             bool // linked implies open
	pinIsDead                                bool // the interrupt pin did not signal the last sent frame
	current, reported                        condition
	checkedAt, resetAt, faultAt, keptAliveAt uint64
	series, vainWakeups                      uint32
	faults, resets                           uint32
}

var health chipHealth

// check looks at the chip if that is due, and opens its socket after a reset.
func (h *chipHealth) check() {
	now := microseconds()
	if now-h.checkedAt < checkEvery {
		return
	}
	h.checkedAt = now
	if !h.open {
		h.open = openSocket(address[:])
		application.WakeFrames() // to arm the interrupt
	}
	switch {
	case now > h.resetAt:
		h.resetAt, h.reported = now+silenceMax, "" // Repeat the report, for a terminal that was connected late.
		if h.linked {
			h.note(silence)
		}
		h.resetChip()
	case !h.open || !chipAnswers():
		h.repair(noAnswer)
	case !socketIsOpen():
		h.repair(lostSettings)
	default:
		h.checkLink()
	}
	if h.linked && now-h.keptAliveAt > keepAliveEvery {
		h.keptAliveAt = now
		sendKeepAlives()
	}
}

func (h *chipHealth) checkLink() {
	hadLink := h.linked
	h.linked = chipHasLink()
	if h.linked && !hadLink {
		h.resetAt = microseconds() + firstSilenceMax
	}
	switch {
	case !h.linked:
		h.note(linkDown)
	case h.pinIsDead:
		h.note(badInterrupt)
	default:
		h.note(linkUp)
	}
}

// awaitFrame arranges the next call of Receive after a call that found no frame. It treats an interrupt pin that stays
// low, or a byte count that never settles, as a fault, because either would keep the processor awake forever.
func (h *chipHealth) awaitFrame(countIsValid bool) {
	h.vainWakeups++
	switch {
	case countIsValid && !interruptAsserted():
		h.vainWakeups = 0
		armInterrupt()
	case h.vainWakeups < vainWakeupsMax:
		application.WakeFrames()
	case countIsValid:
		h.repair(badInterrupt)
	default:
		h.repair(receiveFailed)
	}
}

// repair opens the socket again. It resets the chip only if that fails or has not helped,
// because a new link takes longer than an election timeout.
func (h *chipHealth) repair(fault condition) {
	now := microseconds()
	if now-h.faultAt > seriesGap {
		h.series = 0
	}
	h.faultAt, h.vainWakeups = now, 0
	h.faults++
	h.series++
	h.note(fault)
	if h.series >= seriesMax || !h.open || !openSocket(address[:]) {
		h.resetChip()
		return
	}
	h.linked = chipHasLink() // a pulled cable can be why a frame did not leave
	application.WakeFrames()
}

func (h *chipHealth) resetChip() {
	pulseReset()
	h.open, h.linked, h.series, h.checkedAt = false, false, 0, microseconds()
	h.resets++
}

// note records a condition. The frame task prints it later, so that it never appears in the middle of a line of the
// shell.
func (h *chipHealth) note(c condition) {
	h.current = c
	if c != h.reported {
		application.WakeFrames()
	}
}

func (h *chipHealth) report() {
	if h.current != h.reported {
		h.reported = h.current
		printLine("ethernet: ")
		printLine(string(h.current))
		printLine("\n")
		if h.current == silence {
			checkAddress(board.Log)
		}
	}
}
