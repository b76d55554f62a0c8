//go:build tinygo && smartfusion2

// Writer is firmware for tests that cut the power during a flash operation. In an endless loop, it fills a flash
// sector with zeros, page by page, and then erases the sector. It prints a line for each page that it has
// programmed.
package main

import (
	board "github.com/driftless-raft/driftless/embedded/drivers/smartfusion2"
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target"
)

const (
	pageBytes = 256
	lineBytes = 100 // long enough that the power often goes within one
)

var (
	console board.Console
	flash   board.Flash
	zeros   [pageBytes]byte
	line    [lineBytes]byte
)

func main() {
	board.OnConsole = func() {}
	console.Start()
	if flash.Start() != nil {
		panic("no flash")
	}
	for i := range line {
		line[i] = '.'
	}
	line[lineBytes-1] = '\n'
	for {
		for at := int64(0); at < flash.EraseBlockSize(); at += pageBytes {
			if _, err := flash.WriteAt(zeros[:], at); err != nil {
				panic("unwritten")
			}
			console.Write(line[:])
		}
		if flash.EraseBlocks(0, 1) != nil {
			panic("unerased")
		}
	}
}
