//go:build unix

package emulator

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// Fail sends input that crashes the program, and returns the byte at an
// address, such as a register, after the crash. The board must be a Cortex-M
// with a debugger. The program does not resume.
func (b *Board) Fail(typed string, address uint32, within time.Duration) (byte, error) {
	end, err := breakpoint(b.options.Program)
	if err != nil {
		return 0, err
	}
	d, err := attach(b.options.Debugger)
	if err != nil {
		return 0, err
	}
	defer func() { _ = d.socket.Close() }() // no writes are pending
	if err := errors.Join(b.Say(typed), d.run(end, time.Now().Add(within))); err != nil {
		return 0, err
	}
	answer, err := d.ask(fmt.Sprintf("m%x,1", address))
	if err != nil {
		return 0, err
	}
	value, err := strconv.ParseUint(answer, 16, 8)
	return byte(value), err
}

// breakpoint finds the instruction at which a crashed program halts: see
// embedded/tinygo/target/vectors.c.
func breakpoint(program string) (uint32, error) {
	file, err := elf.Open(program)
	if err != nil {
		return 0, fmt.Errorf("the program of a board: %w", err)
	}
	defer func() { _ = file.Close() }() // it was read only
	text := file.Section(".text")
	if text == nil {
		return 0, fmt.Errorf("the program %s has no code", program)
	}
	code, err := text.Data()
	if err != nil {
		return 0, err
	}
	// The same two bytes may be the second half of a longer instruction, so the search begins at the function.
	symbols, _ := file.Symbols() // without any, the function is not found
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "end" && elf.ST_TYPE(s.Info) == elf.STT_FUNC })
	if i < 0 {
		return 0, fmt.Errorf("the program %s has no function end", program)
	}
	for at := symbols[i].Value&^1 - text.Addr; at+1 < uint64(len(code)); at += 2 {
		if bytes.Equal(code[at:at+2], []byte{0xab, 0xbe}) {
			return uint32(text.Addr) + uint32(at), nil
		}
	}
	return 0, fmt.Errorf("the program %s has no breakpoint", program)
}
