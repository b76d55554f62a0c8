package kvjson

import (
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func inUTF16(text string) string {
	encoded, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+text)))
	return string(encoded)
}

func FuzzUTF16IsRefusedOrDecodedWithoutLoss(f *testing.F) {
	f.Add(inUTF16("aü\ufffd\U0001F600")[2:])
	f.Add("\x3d\xd8a\x00")
	f.Fuzz(func(t *testing.T, units string) {
		want := "\xff\xfe" + units
		text, err := io.ReadAll(new(textDecoder).reader(iotest.OneByteReader(strings.NewReader(want))))
		if got := inUTF16(string(text)); (got == want) != (err == nil) {
			t.Errorf("got %q and %v, want either %q or an error", got, err, want)
		}
	})
}

func FuzzATransactionGetsNoReplacementCharacterThatItLacked(f *testing.F) {
	for _, value := range []string{`a\ud83d`, `\ud83d\ude00`, `\\\udce4`, `\ude00\ud83d`, "\xe4"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		request, _ := ReadTransaction(strings.NewReader(`{"then":[{"key":"a","value":"` + value + `"}]}`))
		had := strings.Contains(strings.ToLower(fmt.Sprintf("%+q", value)), "fffd")
		if got := request.GetChanges(); !had && len(got) > 0 && strings.Contains(string(got[0].GetValue()), "\ufffd") {
			t.Errorf("got %v, want an error", got)
		}
	})
}
