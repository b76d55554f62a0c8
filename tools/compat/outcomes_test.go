package main

import (
	"slices"
	"testing"
)

func TestWhatWasAddedIsNoDifferenceAndWhatIsMissingOrRetypedIs(t *testing.T) {
	for _, c := range []struct {
		was, is string
		want    []string
	}{
		{`{"a": 1}`, `{"a": 1, "b": 2}`, nil},
		{`{"a": 1, "b": {"c": "x"}}`, `{"a": 1, "b": {}}`, []string{"status: b.c is missing"}},
		{`{"a": 1}`, `{"a": "1"}`, []string{"status: a is text, and was a number"}},
		{`{"a": 1}`, `{"a": 2}`, []string{"status: a is 2, and was 1"}},
		{`{"term": 1}`, `{"term": 2}`, nil},
		{`{"servers": [{"id": 1}, {"id": 2}]}`, `{"servers": [{"id": 1}]}`, []string{"status: servers has 1 elements, and had 2"}},
		{`{"servers": [{"id": 1}]}`, `{"servers": [{"number": 1}]}`, []string{"status: servers[0].id is missing"}},
		{`{"a": null}`, `{"a": []}`, nil},
		{`{"faults": {"lost": 1}}`, `{"faults": {}}`, nil},
		{`{"faults": {"lost": 1}}`, `{"faults": 1}`, []string{"status: faults is a number, and was an object"}},
		{`{"a": []}`, `{"a": null}`, []string{"status: a is null, and was a list"}},
		{`{} {}`, `{}`, []string{"status: there are 1 answers, and were 2: {}"}},
	} {
		was, _ := decode([]byte(c.was))
		is, _ := decode([]byte(c.is))
		if got := (&outcome{name: "status", answers: was}).differences(&outcome{answers: is}); !slices.Equal(got, c.want) {
			t.Errorf("%s, and was %s: %q", c.is, c.was, got)
		}
	}
}
