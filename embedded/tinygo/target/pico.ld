/* Raspberry Pi Pico: 2 MiB of flash, and the 256 KiB of RAM that are in one piece. The
   last 64 KiB of the flash hold the log, so that a new program leaves it where it is. */
MEMORY
{
	BOOT2 (rx)      : ORIGIN = 0x10000000, LENGTH = 256
	FLASH_TEXT (rx) : ORIGIN = 0x10000100, LENGTH = 2048K - 64K - 256
	RAM (rwx)       : ORIGIN = 0x20000000, LENGTH = 256K
}

_stack_size = 6K;

SECTIONS
{
	/* TinyGo's second-stage boot loader. TinyGo puts a checksum into the last word. */
	.boot2 :
	{
		KEEP(*(.boot2))
		. = ORIGIN(BOOT2) + 252;
		LONG(0)
	} >BOOT2 = 0
}

INCLUDE "embedded/tinygo/target/cortexm.ld"

SECTIONS
{
	/* Code that runs while the flash is busy. The driver copies it at start. */
	.ramcode : ALIGN(4)
	{
		_sramcode = .;
		*(.ramcode)
		. = ALIGN(4);
		_eramcode = .;
	} >RAM AT>FLASH_TEXT
	_siramcode = LOADADDR(.ramcode);
}

/* The link fails if a compiler makes that code use a function or a constant in flash. */
NOCROSSREFS_TO(.text .ramcode)
