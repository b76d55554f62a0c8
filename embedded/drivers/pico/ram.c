//go:build tinygo && pico

// What runs while the flash executes a command. The processor can then fetch neither
// code nor constants from it, so interrupts are masked and this code is in RAM. It is C
// because Go's checks call the runtime. An erase takes up to 400 ms and a UART's FIFO is
// full after 0.64 ms, so the loop that waits for the flash also serves the serial lines.

typedef unsigned char u8;
typedef unsigned short u16;
typedef unsigned u32;

#define EXPORT __attribute__((used))
#define IN_RAM __attribute__((section(".ramcode"), noinline))
#define INLINE __attribute__((always_inline))
#define REGISTER(address) (*(volatile u32 *)(address))

// A ring has one writer and one reader. The counts wrap around.
enum { RING_BYTES = 1024 };
typedef volatile struct {
	u32 written, read;
	u8 bytes[RING_BYTES];
} ring;

// The lines are UART0, UART1 and the console. A board with Ethernet has only the console.
#ifdef W5500
enum { CONSOLE = 0 };
#else
enum { CONSOLE = 2 };
#endif
static ring received[CONSOLE + 1], unsent[CONSOLE + 1];

// The last free place takes a zero instead of the byte, so that the reader learns of the loss.
INLINE static void put(ring *r, u8 byte) {
	u32 at = r->written, used = at - r->read;
	if (used < RING_BYTES) {
		r->bytes[at % RING_BYTES] = used < RING_BYTES - 1 ? byte : 0;
		r->written = at + 1;
	}
}

INLINE static int take(ring *r) {
	u32 at = r->read;
	if (at == r->written)
		return -1;
	u8 byte = r->bytes[at % RING_BYTES];
	r->read = at + 1;
	return byte;
}

EXPORT int driftless_pico_read(u32 line) { return take(&received[line]); }
EXPORT void driftless_pico_write(u32 line, u8 byte) { put(&unsent[line], byte); }
EXPORT u32 driftless_pico_room(u32 line) { return RING_BYTES - 1 - (unsent[line].written - unsent[line].read); }

// Notes the ends of packets and of typed lines, so that tasks are not woken for each byte.
enum { PACKET_ENDED = 1, LINE_ENDED = 2 };
static volatile u32 ended;

// Returns and clears those notes. Interrupts must be masked.
EXPORT u32 driftless_pico_ended(void) {
	u32 notes = ended;
	ended = 0;
	return notes;
}

IN_RAM static void serve_uart(u32 base, ring *in, ring *out) {
	enum { DR = 0x00, FR = 0x18, ICR = 0x44, RXFE = 1 << 4, TXFF = 1 << 5, TXIC = 1 << 5 };
	while (!(REGISTER(base + FR) & RXFE)) {
		u8 byte = REGISTER(base + DR);
		put(in, byte);
		if (byte == 0)
			ended |= PACKET_ENDED;
	}
	// The next interrupt comes when the FIFO falls to half, which it does if bytes are left.
	REGISTER(base + ICR) = TXIC;
	for (int byte; !(REGISTER(base + FR) & TXFF) && (byte = take(out)) >= 0;)
		REGISTER(base + DR) = byte;
}

// Moves bytes between the FIFOs and the rings. The caller is a handler or masks interrupts.
EXPORT IN_RAM void driftless_pico_serve(void) {
#ifndef W5500
	serve_uart(0x40034000, &received[0], &unsent[0]);
	serve_uart(0x40038000, &received[1], &unsent[1]);
#endif

	// State machine 0 of PIO0 sends, and 1 receives.
	enum { FSTAT = 0x50200004, FDEBUG = 0x50200008, TXF0 = 0x50200010, RXF1 = 0x50200024, IRQ0_INTE = 0x5020012c };
	enum { RXEMPTY1 = 1 << 9, RXSTALL1 = 1 << 1, TXFULL0 = 1 << 16, SM1_RXNEMPTY = 1 << 1, SM0_TXNFULL = 1 << 4 };
	ring *out = &unsent[CONSOLE];
	while (!(REGISTER(FSTAT) & RXEMPTY1)) {
		u8 byte = REGISTER(RXF1) >> 24;
		if (REGISTER(FDEBUG) & RXSTALL1) // the FIFO was full and has dropped bytes, which zeros tell the shell
			byte = 0;
		put(&received[CONSOLE], byte);
		if (byte < ' ')
			ended |= LINE_ENDED;
	}
	REGISTER(FDEBUG) = RXSTALL1;
	for (int byte; !(REGISTER(FSTAT) & TXFULL0) && (byte = take(out)) >= 0;)
		REGISTER(TXF0) = byte;
	REGISTER(IRQ0_INTE) = SM1_RXNEMPTY | (out->written != out->read ? SM0_TXNFULL : 0);
}

// The boot ROM's functions (RP2040 data sheet §2.8.3), and a copy of the second-stage boot
// loader, which makes the flash readable as memory again and returns to its caller.
typedef void (*function)(void);
static function connect_internal_flash, flash_exit_xip, flash_flush_cache;
static u32 boot2[64];

static function find_in_rom(char first, char second) {
	u32 table = *(volatile u16 *)0x14, lookup = *(volatile u16 *)0x18;
	return ((function(*)(u32, u32))lookup)(table, first | second << 8);
}

extern u32 _sramcode[], _eramcode[], _siramcode[]; // addresses, given by the linker script

EXPORT void driftless_pico_load(void) {
	for (int i = 0; i < _eramcode - _sramcode; i++)
		((volatile u32 *)_sramcode)[i] = _siramcode[i];
	for (int i = 0; i < 64; i++)
		boot2[i] = REGISTER(0x10000000 + 4 * i);
	connect_internal_flash = find_in_rom('I', 'F');
	flash_exit_xip = find_in_rom('E', 'X');
	flash_flush_cache = find_in_rom('F', 'C');
}

// Sends bytes to the flash as one command, and returns the last byte of the answer.
IN_RAM static u8 exchange(const volatile u8 *bytes, u32 length) {
	enum { SS_CTRL = 0x4001800c, FORCE_LOW = 2 << 8, FORCE_HIGH = 3 << 8 };
	enum { SSI_SR = 0x18000028, SSI_DR0 = 0x18000060, RFNE = 1 << 3 };
	u8 answer = 0;
	REGISTER(SS_CTRL) = FORCE_LOW;
	(void)REGISTER(SS_CTRL); // the SSI is on another bus, and must not start before the write is done
	for (u32 i = 0; i < length; i++) {
		REGISTER(SSI_DR0) = bytes[i];
		while (!(REGISTER(SSI_SR) & RFNE)) {
		}
		answer = REGISTER(SSI_DR0);
	}
	REGISTER(SS_CTRL) = FORCE_HIGH;
	(void)REGISTER(SS_CTRL);
	return answer;
}

// Sleeps until a line needs service, or for at most some microseconds.
IN_RAM static void pause(u32 microseconds) {
	enum { ALARM0 = 0x40054010, TIMERAWL = 0x40054028, INTR = 0x40054034 };
	REGISTER(INTR) = 1;
	REGISTER(ALARM0) = REGISTER(TIMERAWL) + microseconds;
	// NVIC_ICPR, for the alarm, PIO0 and the UARTs: what is pending would end each sleep at once.
	REGISTER(0xe000e280) = 1 << 0 | 1 << 7 | 3 << 20;
	__asm__ volatile("wfi");
}

// Has the flash program or erase, and waits for the end. The command must be in RAM, and
// interrupts masked. If the flash stays busy, the watchdog resets the chip.
EXPORT IN_RAM void driftless_pico_command(const u8 *command, u32 length, u32 poll_microseconds) {
	enum { WRITE_ENABLE = 0x06, READ_STATUS = 0x05, BUSY = 1 };
	volatile u8 own[2]; // filled by stores: an initializer would be a constant in flash
	driftless_pico_serve();
	connect_internal_flash();
	flash_exit_xip();
	own[0] = WRITE_ENABLE;
	exchange(own, 1);
	exchange(command, length);
	own[0] = own[1] = READ_STATUS;
	do {
		pause(poll_microseconds);
		driftless_pico_serve();
	} while (exchange(own, 2) & BUSY);
	flash_flush_cache(); // also gives the chip select back to the SSI
	((function)((u32)boot2 + 1))();
}
