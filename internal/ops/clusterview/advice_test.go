package clusterview

import "testing"

func TestNoDetailFollowsTheCommandOfAWarning(t *testing.T) {
	details := []string{"One.", "Two."}
	for want, f := range map[string]Finding{
		"Text. One. Two. Run: command": {Text: "Text.", Details: details, Advice: "Run:", Command: "command"},
		"Text. Run: command":           {Text: "Text.", Advice: "Run:", Command: "command"},
		"Text. Wait. One. Two.":        {Text: "Text.", Details: details, Advice: "Wait."},
	} {
		if got := f.Line(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
