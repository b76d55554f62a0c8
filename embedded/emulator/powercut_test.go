//go:build unix && slow

package emulator_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
)

func TestMain(m *testing.M) { emulatortest.Main(m) }

const (
	pageBytes   = 256
	sectorBytes = 64 << 10
	lineBytes   = 100 // of what the writer says
)

// writer is a board that writes to the first sector of its flash, for ever.
func writer(t *testing.T, program string) (*emulator.Board, string) {
	t.Helper()
	folder, err := os.MkdirTemp("", "writer") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	flash := filepath.Join(folder, "flash")
	if err := emulator.EraseFlash(flash); err != nil {
		t.Fatal(err)
	}
	b, err := emulator.Start(&emulator.Options{Program: program, Flash: flash, Debugger: filepath.Join(folder, "debugger")})
	if err != nil {
		t.Fatal(err)
	}
	return b, flash
}

// readLines reads up to a number of lines from the board.
func readLines(t *testing.T, b *emulator.Board, lines int) {
	t.Helper()
	for range lines {
		if _, on := <-b.Lines(); !on {
			t.Fatal("the board has failed")
		}
	}
}

// pages are how many pages of the first sector hold nothing but zeros, nothing but ones,
// and something between.
func pages(t *testing.T, flash string) (zeros, ones, torn int) {
	t.Helper()
	bytesOf, err := os.ReadFile(flash)
	if err != nil {
		t.Fatal(err)
	}
	for at := 0; at < sectorBytes; at += pageBytes {
		switch page := bytesOf[at : at+pageBytes]; {
		case bytes.Count(page, []byte{0}) == pageBytes:
			zeros++
		case bytes.Count(page, []byte{0xff}) == pageBytes:
			ones++
		default:
			torn++
		}
	}
	return zeros, ones, torn
}

func TestWhatABoardHasSaidIsProgrammedOutlivesAPowerCut(t *testing.T) {
	program := emulatortest.Program(t, "emcraft-sf2", "embedded/emulator/writer").File
	for round := range 12 {
		b, flash := writer(t, program)
		told := 7 * (round + 1)
		readLines(t, b, told)
		cut := make(chan error)
		go func() { cut <- b.Cut() }()
		for line := range b.Lines() {
			told++
			if len(line) != lineBytes-1 {
				t.Errorf("the power went within a line, and %d bytes were taken for it", len(line))
			}
		}
		if err := <-cut; err != nil {
			t.Fatal(err)
		}
		if zeros, _, torn := pages(t, flash); zeros < told || torn != 0 {
			t.Fatalf("the board has said that %d pages are programmed; the flash has %d, and %d half-written", told, zeros, torn)
		}
	}
}

func TestAPowerCutWithinAWriteLeavesAPartOfIt(t *testing.T) {
	program := emulatortest.Program(t, "emcraft-sf2", "embedded/emulator/writer").File
	random := rand.New(rand.NewPCG(1, 2))
	for _, write := range []emulator.FlashWrite{emulator.Programming, emulator.Erasing} {
		most := 0
		for range 4 {
			b, flash := writer(t, program)
			readLines(t, b, 1)
			go func() {
				for range b.Lines() { // it must not wait for a listener
				}
			}()
			if err := b.CutWithin(write, 2, time.Minute, random); err != nil {
				t.Fatal(err)
			}
			_, _, torn := pages(t, flash)
			most = max(most, torn)
		}
		switch {
		case write == emulator.Programming && most != 1:
			t.Errorf("a program that was interrupted has left up to %d pages between zeros and ones, not 1", most)
		case write == emulator.Erasing && most < 1:
			t.Error("no erase that was interrupted has left anything between zeros and ones")
		}
	}
}

func TestABoardThatWritesNothingKeepsItsPower(t *testing.T) {
	program := emulatortest.Program(t, "emcraft-sf2", "embedded/firmware").File
	b, _ := writer(t, program)
	emulatortest.Talk(t, b, "", "driftless core=") // without an identity it programs nothing more
	err := b.CutWithin(emulator.Programming, 0, 100*time.Millisecond, rand.New(rand.NewPCG(1, 2)))
	if !errors.Is(err, emulator.ErrNoWrite) {
		t.Errorf("the power was cut within a write that never happens: %v", err)
	}
	emulatortest.Talk(t, b, "status\n", "done self=")
	if err := b.Cut(); err != nil {
		t.Error(err)
	}
}
