package kvjson

import (
	"fmt"
	"strings"
	"testing"
)

func TestADoubtfulExportGetsAWarningAndALossyOneAnError(t *testing.T) {
	const prod, none = `[{"key":"a","flags":0,"value":"MQ==","namespace":"prod"},`, "[] <nil>"
	for _, c := range []struct{ text, want string }{
		{"", "error: the input is empty"},
		{" \n", "error: the input is empty"},
		{"[]", "[the input has no keys"},
		{`{"header":{}}`, "[the input has no keys"},
		{`{"progress":true}`, "[the input has no keys"},
		{`{"key":"a","value":""}{"incomplete":true}`, "has failed before its end"},
		{`{"key":"b","value":""}{"key":"a","value":""}{"key":"b","value":""}`, none},
		{`{"key":"a","value":"1"}{"key":"a","value":"2"}`, "only one of its values] <nil>"},
		{`{"key":"a","value":"","revision":1}{"revision":1,"progress":true}`, none},
		{`{"kvs":[{"key":"YQ==","value":"MQ=="},{"key":"Yg==","lease":7}],"count":2}`, "[keys with a lease are left out: 1 of 2] <nil>"},
		{`{"header":{},"count":2}`, "error: the input has only 0 of the 2 keys"},
		{`{"kvs":[{"key":"YQ==","value":"MQ=="}],"count":5}`, "error: the input has only 1 of the 5 keys"},
		{`{"kvs":[{"key":"YQ=="}]}`, "error: the input has no values"},
		{`{"kvs":[{"key":"YQ==","version":1},{"key":"Yg==","value":"MQ=="}],"count":2}`, none},
		{`{"kvs":[{"key":"YQ==","value":"MQ==","ttl":1}]}`, `unknown field "ttl"] <nil>`},
		{prod + `{"key":"b","flags":0,"value":"","namespace":"prod"}]`, none},
		{prod + `{"key":"b","flags":0,"value":"","namespace":"test"}]`, "the import merges] <nil>"},
		{prod + `{"key":"a","flags":0,"value":"","namespace":"test"}]`, `] line 1: "a" has different values`},
		{prod + `{"key":"a","flags":0,"value":"","namespace":"prod","partition":"eu"}]`, `and "eu/prod"`},
	} {
		survey, err := Export{SkipLeased: true}.Check(strings.NewReader(c.text))
		got := fmt.Sprint("error: ", err)
		if err == nil {
			err = survey.CheckRepeats(strings.NewReader(c.text))
			got = fmt.Sprint(survey.Warnings, err)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}

type blankLines struct{}

func (blankLines) Read(into []byte) (int, error) { return copy(into, "\n\n\n\n\n\n\n\n"), nil }

func TestEndlessBlankLinesAreRefused(t *testing.T) {
	if _, got := (Export{}).Check(blankLines{}); !strings.Contains(fmt.Sprint(got), "more than 8 MiB") {
		t.Errorf("got %v, want an error that names the limit", got)
	}
}
