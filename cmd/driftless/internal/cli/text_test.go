package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestWhatATerminalWouldObeyIsSpelledOut(t *testing.T) {
	for text, want := range map[string]string{
		"a\x1b[2J\r":         `a\x1b[2J\r`,
		"\u009b \x9b \u202e": `\u009b \x9b \u202e`,
		"C:\\Grüße\t\"a\"\n": "C:\\Grüße\t\"a\"\n",
	} {
		var got strings.Builder
		if fmt.Fprint(AsText(&got), text); got.String() != want {
			t.Errorf("got %q, want %q", &got, want)
		}
	}
}

func TestJSONEscapesControlCharactersButNoLetters(t *testing.T) {
	var got strings.Builder
	WriteJSON(&got, "ü\u009b\x7f")
	if want := `"ü\u009b\u007f"` + "\n"; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}

func FuzzJSONInASCIIMeansTheSame(f *testing.F) {
	f.Add("Grüße \\\U0001F600 \ufffd")
	f.Fuzz(func(t *testing.T, want string) {
		var line strings.Builder
		var got string
		WriteASCIIJSON(&line, want)
		err := json.Unmarshal([]byte(line.String()), &got)
		if err != nil || utf8.ValidString(want) && got != want || utf8.RuneCountInString(line.String()) != line.Len() {
			t.Errorf("got %s and %v, want %+q", &line, err, want)
		}
	})
}
