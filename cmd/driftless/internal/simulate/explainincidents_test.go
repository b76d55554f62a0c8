package simulate

import (
	"testing"
	"time"
)

func TestAMomentIsReadAsPeopleTypeIt(t *testing.T) {
	now := time.Date(2026, 12, 29, 9, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"12h": "28 21:00", "3d": "26 09:00", "03:10": "29 03:10", "23:10:05": "28 23:10", "2026-12-20 03:10": "20 03:10",
		"2026-12-20T03:10:00+01:00": "20 02:10", "12": "", "-1h": "", "": "",
	} {
		if got, err := parseMoment(text, now); (err != nil) != (want == "") || err == nil && got.UTC().Format("02 15:04") != want {
			t.Errorf("%q: got %v and %v, want %q", text, got, err, want)
		}
	}
}
