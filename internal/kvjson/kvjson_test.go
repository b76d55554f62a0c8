package kvjson

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/driftless-raft/driftless/api"
)

func TestImportsAndTransactionsAreReadInEachEncodingThatEditorsSave(t *testing.T) {
	const change, want = "{\r\n" + `"key":"größe","value":"5 € 😀"}` + "\r\n", "größe=5 € 😀"
	for _, saved := range []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		file := func(text string) io.Reader {
			encoded, err := saved.NewEncoder().String(text)
			if err != nil {
				t.Fatal(err)
			}
			return iotest.OneByteReader(strings.NewReader(encoded))
		}
		request, err := ReadTransaction(file(`{"then":[` + change + `]}`))
		if err != nil {
			t.Fatalf("%v: %v", saved, err)
		}
		changes := request.GetChanges()
		err = Export{}.Read(file(change), func(c *api.Change) error {
			changes = append(changes, c)
			return nil
		})
		if err != nil || len(changes) != 2 {
			t.Fatalf("%v: got %v and %v, want two changes", saved, changes, err)
		}
		for _, c := range changes {
			if got := c.GetKey() + "=" + string(c.GetValue()); got != want {
				t.Errorf("%v: got %q, want %q", saved, got, want)
			}
		}
	}
}

func TestTheErrorForAValueOfTheWrongTypeNamesTheFieldButNotTheValue(t *testing.T) {
	const secret = "31415926"
	for field, value := range map[string]string{"value": secret, "base64": `"` + secret + `!"`} {
		_, err := ReadTransaction(strings.NewReader(fmt.Sprintf(`{"then":[{"key":"a",%q:%s}]}`, field, value)))
		if got, want := fmt.Sprint(err), "/then/0/"+field; !strings.Contains(got, want) || strings.Contains(got, secret) {
			t.Errorf("got %q, want an error with %q and without %q", got, want, secret)
		}
	}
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

func TestATransactionWithTooManyPartsIsRefusedWithoutDecodingThem(t *testing.T) {
	for _, name := range []string{"if", "Then"} {
		for count, want := range map[int]bool{128: false, 129: true, 300_000: true} {
			text := []byte(`{"` + name + `":[` + strings.Repeat(`{"key":"k"},`, count-1) + `null]}`)
			var decoded Transaction
			err := Decode(text, &decoded)
			if parts := len(decoded.If) + len(decoded.Then); (err != nil) != want || (parts == 0) != want {
				t.Errorf("%d times %s: got %d parts and %v, want a refusal: %v", count, name, parts, err, want)
			}
		}
	}
}
