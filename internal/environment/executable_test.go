package environment

import (
	"hash/crc32"
	"os"
	"testing"
)

func TestAnExecutableIsIdentifiedByItsBytes(t *testing.T) {
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(path)
	if got, want := (Environment{}).Executable(), crc32.ChecksumIEEE(content); got != want || err != nil {
		t.Errorf("got %x and %v, want %x", got, err, want)
	}
}
