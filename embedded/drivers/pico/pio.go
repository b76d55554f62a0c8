//go:build tinygo && pico

package pico

// PIO0 is the console's UART, because the peers take the chip's two, and the timer that
// releases the relays. ram.c relies on the numbers of the console's state machines.
const (
	sendMachine = iota
	receiveMachine
	relayMachine
)

const (
	pioFstat   = pioBase + 0x004
	pioTxf     = pioBase + 0x010
	pioPadOE   = pioBase + 0x040
	pioProgram = pioBase + 0x048

	// The registers of state machine 0. Those of the next are machineBytes further.
	machineClkdiv   = pioBase + 0x0c8
	machineExecctrl = pioBase + 0x0cc
	machineInstr    = pioBase + 0x0d8
	machinePinctrl  = pioBase + 0x0dc
	machineBytes    = 0x18
)

// The fields of PINCTRL.
const (
	outBase, setBase, inBase = 0, 5, 15
	outCount, setCount       = 20, 26
)

// Instructions (data sheet §3.4). The low five bits take an address, a number of bits or
// a value.
const (
	jmp           = 0x0000
	jmpXDecrement = 0x0040 // if X was not 0
	jmpYZero      = 0x0060
	waitLow       = 0x2020
	waitHigh      = 0x20a0
	inPins        = 0x4000
	outPins       = 0x6000
	outX          = 0x6020
	outPindirs    = 0x6080
	push          = 0x8000 // drops the word if the FIFO is full
	pull          = 0x80a0 // waits for a word
	movPinsOnes   = 0xa00b
	movYStatus    = 0xa045 // 0 if a word is waiting
	movOSRZero    = 0xa0e3
	setPins       = 0xe000
	setX          = 0xe020
	setPindirs    = 0xe080

	delay = 1 << 8 // a cycle after the instruction
)

// The addresses of the programs.
const sendAt, receiveAt, relayAt, programsEnd = 0, 6, 12, 22

var programs = [programsEnd]uint16{
	// The console takes 8 cycles for a bit.
	sendAt:                pull,
	setPins | 0 | 6*delay, // the start bit
	setX | 7,
	outPins | 1 | 6*delay,
	jmpXDecrement | (sendAt + 3),
	setPins | 1 | 7*delay, // the stop bit

	receiveAt: waitHigh,
	waitLow,
	setX | 7 | 10*delay, // to the middle of the first data bit
	inPins | 1 | 6*delay,
	jmpXDecrement | (receiveAt + 3),
	push,

	// Each word for this program has the relays to drive in its low half, and in its high half the number of loop
	// iterations for which to drive them. A relay's pin is either high or floating, because another board may be
	// driving it.
	relayAt: movOSRZero,
	outPindirs | 16,
	setPins | 0, // the LED
	pull,
	outPindirs | 16, // PINCTRL limits this to relayPins
	setPins | 1,
	outX | 16,
	movYStatus, // the loop, of 3 cycles
	jmpYZero | (relayAt + 3),
	jmpXDecrement | (relayAt + 7),
}

func startPIO() {
	const (
		consoleDivisor = (256*systemHz + 4*consoleBaud) / (8 * consoleBaud) // in 256ths
		relayDivisor   = 256 * (systemHz / 3000)                            // rounded so that a turn is under 1 ms
	)
	for i := range programs {
		set(pioProgram+4*uintptr(i), uint32(programs[i]))
	}
	configure(sendMachine, sendAt, receiveAt, consoleDivisor, consoleTX<<outBase|1<<outCount|consoleTX<<setBase|1<<setCount)
	execute(sendMachine, setPins|1)
	execute(sendMachine, setPindirs|1)
	configure(receiveMachine, receiveAt, relayAt, consoleDivisor, consoleRX<<inBase)
	configure(relayMachine, relayAt, programsEnd, relayDivisor, firstRelay<<outBase|relayPins<<outCount|ledPin<<setBase|1<<setCount)
	execute(relayMachine, movPinsOnes)
	execute(relayMachine, setPindirs|1)

	connect(consoleTX, functionPIO)
	connectInput(consoleRX, functionPIO)
	connect(ledPin, functionPIO)
	for relay := range uintptr(relayPins) {
		connect(firstRelay+relay, functionPIO)
	}
	set(pioBase, 1<<sendMachine|1<<receiveMachine|1<<relayMachine)
}

// configure sets a state machine up to repeat the instructions from first to before end.
func configure(machine uintptr, first, end, divisor, pins uint32) {
	const wrapTop, wrapBottom, statusBelowOneWord = 12, 7, 1
	set(machineExecctrl+machine*machineBytes, (end-1)<<wrapTop|first<<wrapBottom|statusBelowOneWord)
	set(machinePinctrl+machine*machineBytes, pins)
	set(machineClkdiv+machine*machineBytes, divisor<<8)
	execute(machine, jmp|first)
}

// execute runs an instruction at once, whatever the state machine's clock divisor (§3.5.7).
func execute(machine uintptr, instruction uint32) {
	set(machineInstr+machine*machineBytes, instruction)
}
