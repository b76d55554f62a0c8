package kvjson

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/api"
)

var exports = []struct{ name, text, want string }{
	{"lines", `{"key":"a","value":"1","revision":7}` + "\n" + `{"key":"b","base64":"Mg==","ttl":"2s"}`, "a=1/-1 b=2/2000 <nil>"},
	{"a mark and CRLF", "\ufeff" + `{"key":"a","value":""}` + "\r\n\r\n", "a=/-1 <nil>"},
	{"UTF-16", "\xff\xfe[\x00]\x00", "<nil>"},
	{"etcd", `{"header":{"revision":2},"kvs":[{"key":"YQ==","mod_revision":2,"value":"MQ=="}],"count":1}`, "a=1/-1 <nil>"},
	{"etcd without keys", `{"header":{}}`, "<nil>"},
	{"a lease", `{"header":{},"kvs":[{"key":"YQ==","lease":7587883}]}`, `line 1: "a" has a lease`},
	{"a limit", `{"header":{},"kvs":[],"more":true}`, "line 1: etcd has left out"},
	{"Consul", "[\n\t{\n" + `"key":"a","flags":0,"value":"MQ=="}]`, "a=1/-1 <nil>"},
	{"flags", "[\n" + `{"key":"a","flags":3,"value":""}]`, `line 2: "a" has flags`},
	{"a cut list", `[{"key":"a","flags":0,"value":""}`, "a=/-1 line 1: "},
	{"no value", "\n\n" + `{"key":"a"}`, `line 3: "a" needs exactly one`},
	{"Latin-1", "{\"key\":\"a\",\"value\":\"\xe4\"}", "line 1: the text is not UTF-8"},
	{"two values", `{"key":"a","value":"1","value":"2"}`, `line 1: the JSON has "value" twice`},
	{"two spellings", `{"key":"a","base64":"","baſe64":""}`, `line 1: the JSON has "base64" twice`},
	{"two values of etcd", `{"kvs":[{"key":"YQ==","value":"MQ==","value":""}]}`, `line 1: the JSON has "value" twice`},
	{"jq -s", `[{"key":"a","value":"5432","revision":2}]`, "a=5432/-1 <nil>"},
	{"an ambiguous list", `[{"key":"a","value":"5432"}]`, "line 1: this entry of a list has neither"},
	{"a second half", `{"key":"a\udce4","value":""}`, `line 1: \udce4 is half`},
	{"a first half", `{"key":"a","value":"\ud83d\u0041"}`, `line 1: \ud83d is half`},
	{"both halves", `{"key":"a","value":"\ud83d\uDE00\\ud83d\ufffd"}`, "a=\U0001F600\\ud83d\ufffd/-1 <nil>"},
	{"a half in UTF-16", "\xff\xfe\"\x00\xe4\xdc\"\x00", "line 1: the text is not valid UTF-16"},
	{"cut UTF-16", "\xfe\xff\x00[\x00]\x00", "line 1: the text is not valid UTF-16"},
	{"a bracket", `{"key":"a","value":"1"}` + "\n]", "a=1/-1 line 2: "},
}

func TestAnExportIsReadOrRefusedWithItsLine(t *testing.T) {
	for _, c := range exports {
		var got strings.Builder
		fmt.Fprint(&got, Export{}.Read(strings.NewReader(c.text), func(c *api.Change) error {
			fmt.Fprintf(&got, "%s=%s/%d ", c.GetKey(), c.GetValue(), c.GetTtlMs())
			return nil
		}))
		if !strings.HasPrefix(got.String(), c.want) {
			t.Errorf("%s: got %q, want %q", c.name, &got, c.want)
		}
	}
}

func FuzzAnExportYieldsOnlyValidKeys(f *testing.F) {
	for _, c := range exports {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		Export{}.Read(strings.NewReader(text), func(c *api.Change) error {
			if c.GetKey() == "" || !utf8.ValidString(c.GetKey()) || c.GetDelete() {
				t.Errorf("got %v, want a valid put", c)
			}
			return nil
		})
	})
}
