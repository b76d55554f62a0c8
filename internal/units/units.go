// Package units reads the durations and sizes that people write: in flags, settings, variables and HTTP requests.
package units

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
)

const number = `(?:\d+\.?\d*|\.\d+)`

var (
	// durationSyntax has groups for the sign, the weeks, the days, and what package time reads.
	durationSyntax = regexp.MustCompile(`^([-+]?)(?:(` + number + `)w)?(?:(` + number + `)d)?([\d.].*[hms])?$`)
	// sizeSyntax has groups for the number, the prefix, and the letter that makes it binary.
	sizeSyntax = regexp.MustCompile(`^(` + number + `) ?(?:([kmgt])(i?))?b?$`)
)

// ParseDuration reads all that [time.ParseDuration] does. Weeks and days may come first, as in 2w or 1d12h. A day has
// 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	if length, err := time.ParseDuration(text); err == nil {
		return length, nil
	}
	invalid := fmt.Errorf("%q must be a duration such as 500ms, 10s, 5m, 12h or 7d, of at most 292 years", text)
	parts := durationSyntax.FindStringSubmatch(text)
	if parts == nil || parts[2]+parts[3] == "" {
		return 0, invalid
	}
	sign, weeks, days, rest := parts[1], parts[2], parts[3], parts[4]
	total, err := time.ParseDuration(cmp.Or(rest, "0"))
	if err != nil {
		return 0, invalid
	}
	for _, term := range []struct {
		count string
		hours int64
	}{{weeks, 7 * 24}, {days, 24}} {
		asHours, err := time.ParseDuration(cmp.Or(term.count, "0") + "h")
		if err != nil || int64(asHours) > int64(math.MaxInt64-total)/term.hours {
			return 0, invalid
		}
		total += asHours * time.Duration(term.hours)
	}
	if sign == "-" {
		return -total, nil
	}
	return total, nil
}

// ParseBytes reads a size such as 4096, 500MB or 1.5GiB. KiB to TiB are powers of 1,024, and kB to TB of 1,000. Case
// does not matter, and the B may be missing, as in Kubernetes. A fraction of a byte is rounded up, so that only zero
// becomes 0, which often stands for a default.
func ParseBytes(text string) (int64, error) {
	parts := sizeSyntax.FindStringSubmatch(strings.ToLower(text))
	if parts == nil || parts[2] == "" && strings.Contains(parts[1], ".") {
		return 0, fmt.Errorf("%q must be a number of bytes, or a size such as 64KiB, 500MB or 2GiB", text)
	}
	count, prefix, isBinary := parts[1], parts[2], parts[3] != ""
	base := big.NewRat(1000, 1)
	if isBinary {
		base.SetInt64(1024)
	}
	size, isNumber := new(big.Rat).SetString(count)
	if !isNumber {
		return 0, fmt.Errorf("%q has too many digits for a size", text)
	}
	for range slices.Index([]string{"", "k", "m", "g", "t"}, prefix) {
		size.Mul(size, base)
	}
	whole := new(big.Int).Quo(size.Num(), size.Denom())
	if !size.IsInt() {
		whole.Add(whole, big.NewInt(1))
	}
	if !whole.IsInt64() {
		return 0, fmt.Errorf("%q is too large for a size", text)
	}
	return whole.Int64(), nil
}
