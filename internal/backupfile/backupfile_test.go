package backupfile

import (
	"bytes"
	"io"
	"testing"
	"testing/iotest"
)

func FuzzNoCutOrChangedBackupIsAccepted(f *testing.F) {
	for at := range uint(60) {
		f.Add([]byte("some state"), at, byte(1))
	}
	f.Fuzz(func(t *testing.T, state []byte, at uint, flipped byte) {
		var written bytes.Buffer
		Write(&written, Header{Index: 7}, func(to io.Writer) error { _, err := to.Write(state); return err })
		whole, changed := written.Bytes(), bytes.Clone(written.Bytes())
		if got, err := Check(iotest.OneByteReader(bytes.NewReader(whole)), nil); err != nil || got.Index != 7 {
			t.Fatalf("got %+v and %v, want index 7", got, err)
		}
		at %= uint(len(whole))
		changed[at] ^= max(1, flipped)
		for _, damaged := range [][]byte{changed, whole[:at]} {
			if _, err := Check(bytes.NewReader(damaged), nil); err == nil {
				t.Errorf("got no error for %q, want one", damaged)
			}
		}
	})
}
