package firststate

import (
	"io"
	"strings"
	"testing"
)

// savedAs returns the fingerprint of a state whose saves take turns between some texts.
func savedAs(texts ...string) Fingerprint {
	saves := 0
	f, _ := Measure(1, 0, func(to io.Writer) error {
		saves++
		_, err := io.WriteString(to, texts[saves%len(texts)])
		return err
	})
	return f
}

func TestFirstStatesAreDifferentOnlyIfNoEmptyMachinesAreSavedSo(t *testing.T) {
	newer, withDigest := savedAs("longer"), savedAs("a")
	pages := func(count int, text string) Fingerprint {
		return savedAs(text + strings.Repeat("\x00", count*pageBytes-len(text)))
	}
	newer.Version, withDigest.Digest = 2, 7
	for name, test := range map[string]struct {
		a, b Fingerprint
		want Verdict
	}{
		"one is not known":          {savedAs("a"), Fingerprint{}, Unknown},
		"neither is known":          {Fingerprint{}, Fingerprint{}, Unknown},
		"another version":           {savedAs("a"), newer, Unknown},
		"a map in any order":        {savedAs("ab", "ba"), savedAs("ab"), Doubtful},
		"the same bytes":            {savedAs("ab"), savedAs("ab"), Same},
		"swapped values":            {savedAs("a1b2"), savedAs("a2b1"), Doubtful},
		"another digest":            {savedAs("a"), withDigest, Different},
		"one more row":              {savedAs("a,b"), savedAs("a,b,c"), Different},
		"a counter in a small file": {savedAs("opened 1"), savedAs("opened 2"), Doubtful},
		"rows in a page":            {pages(2, "head"), pages(2, strings.Repeat("row", 100)), Different},
		"one more free page":        {pages(2, "opened 9"), pages(3, "opened 10"), Doubtful},
		"the time of the save":      {savedAs("at 1.25", "at 1.5"), savedAs("at 1.375", "at 2"), Doubtful},
		"the time, and data":        {savedAs("1", "10"), savedAs("3 and rows", "40 and rows"), Different},
	} {
		if got, reverse := Compare(test.a, test.b), Compare(test.b, test.a); got != test.want || reverse != got {
			t.Errorf("%s: got %d and %d, want %d", name, got, reverse, test.want)
		}
	}
}

func FuzzAFingerprintIsDecodedAsItWasEncoded(f *testing.F) {
	f.Add(savedAs("a", "b").Encode())
	f.Add([]byte("short"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if want := Decode(data); Decode(want.Encode()) != want {
			t.Errorf("got %+v, want %+v", Decode(want.Encode()), want)
		}
	})
}
