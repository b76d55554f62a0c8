package kvjson

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/api"
)

const invalid = "line 1: the JSON is invalid: "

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
	{"Latin-1", "{\"key\":\"a\",\"value\":\"\xe4\"}", invalid + `invalid UTF-8 within "/value"`},
	{"Latin-1 after a mark", "\ufeff{\"key\":\"a\",\"value\":\"\xe4\"}", invalid + `invalid UTF-8 within "/value"`},
	{"two values", `{"key":"a","value":"1","value":"2"}`, invalid + `duplicate object member name "value"`},
	{"two spellings", `{"key":"a","base64":"","baſe64":""}`, invalid + `duplicate object member name "baſe64"`},
	{"two values of etcd", `{"kvs":[{"key":"YQ==","new":1,"value":"MQ==","value":""}]}`, invalid + `duplicate object member name "value"`},
	{"a misspelt name", `{"key":"a","value":"1","tll":"2s"}`, invalid + `unknown field "tll"`},
	{"capitals", `{"Key":"a","Value":"1"}`, "a=1/-1 <nil>"},
	{"nulls of jq", `{"key":"a","value":"1","base64":null,"ttl":null}`, "a=1/-1 <nil>"},
	{"wrapped base64", `{"key":"a","base64":"MTIz\nNA==\n"}`, "a=1234/-1 <nil>"},
	{"a lease in quotes", `{"kvs":[{"key":"YQ==","lease":"0"},{"key":"Yg==","lease":"7"}]}`, `a=/-1 line 1: "b" has a lease`},
	{"jq -s without keys", `[{"progress":true}]`, "<nil>"},
	{"jq -s", `[{"key":"a","value":"5432","revision":2}]`, "a=5432/-1 <nil>"},
	{"an ambiguous list", `[{"key":"a","value":"5432"}]`, "line 1: this entry of a list has neither"},
	{"a second half", `{"key":"a\udce4","value":""}`, invalid + "invalid surrogate pair `\\udce4"},
	{"a first half", `{"key":"a","value":"\ud83d\u0041"}`, invalid + "invalid surrogate pair `\\ud83d"},
	{"both halves", `{"key":"a","value":"\ud83d\uDE00\\ud83d\ufffd"}`, "a=\U0001F600\\ud83d\ufffd/-1 <nil>"},
	{"cut UTF-16", "\xfe\xff\x00[\x00]\x00", "line 1: invalid character"},
	{"etcdctl get --hex", `\x61` + "\n" + `\x31`, "the input is not JSON with keys"},
	{"etcdctl get -w fields", `"ClusterID" : 7`, "the input is not JSON with keys"},
	{"hexadecimal keys", `{"kvs":[{"key":"\\x61"}]}`, invalid + `"/key" is not base64`},
	{"a number as a key", `{"key":1}`, invalid + `"/key" has a value of the wrong type`},
	{"a number as an entry", `{"kvs":[3]}`, invalid + "an object is expected"},
	{"a late error", `{"key":"a","value":"` + strings.Repeat("1", 1<<16), "line 1: the text ends too early"},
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
