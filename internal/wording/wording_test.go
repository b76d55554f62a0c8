package wording

import "testing"

func TestANounAgreesWithItsCount(t *testing.T) {
	for _, test := range []struct {
		count      int
		noun, want string
	}{
		{0, "server", "0 servers"},
		{1, "server", "1 server"},
		{1, "change", "1 change"},
		{2, "key", "2 keys"},
		{2, "entry", "2 entries"},
		{2, "crash", "2 crashes"},
		{2, "address", "2 addresses"},
	} {
		if got := Plural(test.count, test.noun); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
