//go:build !tinygo

package main

import (
	"bufio"
	"os"
)

var (
	input  = bufio.NewReader(os.Stdin)
	output = bufio.NewWriter(os.Stdout)
)

// uart is standard input and output. The program ends with its input.
type uart struct{}

func (uart) start() {}

func (uart) read() byte {
	if input.Buffered() == 0 && output.Flush() != nil {
		os.Exit(1)
	}
	b, err := input.ReadByte()
	if err != nil {
		os.Exit(0)
	}
	return b
}

// Write implements [packet.Line].
func (uart) Write(bytes []byte) {
	if _, err := output.Write(bytes); err != nil {
		os.Exit(1)
	}
}
