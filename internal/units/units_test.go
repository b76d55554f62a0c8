package units

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestDurationsMayHaveDaysAndWeeks(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "0d": 0, "1m30s": 90 * time.Second, "7d": 7 * day, "1.5d": 36 * time.Hour, "2w": 14 * day,
		"1w1d1ms": 8*day + time.Millisecond, "-1d12h": -36 * time.Hour, "106751d": 106751 * day,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%s: got %v and %v, want %v", text, got, err, want)
		}
	}
}

func TestWhatIsNoDurationIsRefusedWithExamples(t *testing.T) {
	for _, text := range []string{"", "-", "7", "d", "1d0", "1d-1h", "1,5d", "7 days", "1y", "106752d", "106751d24h"} {
		if got, err := ParseDuration(text); err == nil || !strings.Contains(err.Error(), "such as") {
			t.Errorf("%q: got %v and %v, want an error with examples", text, got, err)
		}
	}
}

func TestSizesMayHaveBinaryAndDecimalUnits(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "010": 10, "7B": 7, "64KiB": 64 << 10, "2GiB": 2 << 30, "2Gi": 2 << 30, "2 gib": 2 << 30, "1TiB": 1 << 40,
		"1.5MiB": 3 << 19, "500MB": 500e6, "4.35GB": 4350e6, "0.0001k": 1, "9223372036854775807": math.MaxInt64,
	} {
		if got, err := ParseBytes(text); got != want || err != nil {
			t.Errorf("%s: got %d and %v, want %d", text, got, err, want)
		}
	}
}

func TestWhatIsNoSizeIsRefused(t *testing.T) {
	for _, text := range []string{"", "GiB", "1.5", "1,5GiB", "-1GiB", "1iB", "2GiBs", "1e3", "8388608TiB"} {
		if got, err := ParseBytes(text); err == nil {
			t.Errorf("%q: got %d, want an error", text, got)
		}
	}
}

// FuzzParseDuration looks for an overflow, which changes the sign.
func FuzzParseDuration(f *testing.F) {
	f.Add("15250w1d23h")
	f.Add("-1.5d")
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := ParseDuration(text); got != 0 && got < 0 != strings.HasPrefix(text, "-") {
			t.Errorf("%q: got %v, want the sign of the text", text, got)
		}
	})
}

// FuzzParseBytes checks that a size is positive unless all its digits are zeros.
func FuzzParseBytes(f *testing.F) {
	f.Add("8388607.9TiB")
	f.Add("0.0k")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseBytes(text)
		if want := strings.ContainsAny(text, "123456789"); err == nil && got > 0 != want {
			t.Errorf("%q: got %d, want a positive size: %v", text, got, want)
		}
	})
}
