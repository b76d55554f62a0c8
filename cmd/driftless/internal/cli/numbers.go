package cli

import (
	"fmt"
	"reflect"
	"regexp"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/internal/units"
)

// decodeDuration decodes every duration of the command line, the environment and the settings file.
func decodeDuration(c *kong.DecodeContext, target reflect.Value) error {
	token, err := c.Scan.PopValue("duration")
	if err != nil {
		return err
	}
	length, err := units.ParseDuration(token.String())
	target.SetInt(int64(length))
	return err
}

var (
	leadingZeros = regexp.MustCompile(`^([-+]?)0+([0-9])`)
	digits       = regexp.MustCompile(`^[0-9]+$`)
)

// numbers decodes all types of the same kind as T. It reads 010 as ten, and not as an octal number, and drops spaces,
// which the IDs in a list of peers may have around them. A flag with the placeholder BYTES or GIB also takes a unit.
func numbers[T any]() kong.Option {
	number := reflect.TypeFor[T]()
	usual := kong.NewRegistry().RegisterDefaults().ForType(number)
	return kong.KindMapper(number.Kind(), kong.MapperFunc(func(c *kong.DecodeContext, target reflect.Value) error {
		token := c.Scan.Peek()
		text := leadingZeros.ReplaceAllString(trimItem(token.String()), "$1$2")
		if text != token.String() {
			c.Scan.Pop()
			c.Scan.PushTyped(text, token.Type)
		}
		err := usual.Decode(c, target)
		if err == nil || !token.IsValue() {
			return err
		}
		if unit := c.Value.Tag.PlaceHolder; unit == "BYTES" || unit == "GIB" {
			return setSize(target, text, unit)
		}
		return badNumber(target, text)
	}))
}

// badNumber replaces kong's error for a number that it can't parse, because that error names a Go type.
func badNumber(target reflect.Value, text string) error {
	switch {
	case target.CanFloat():
		return fmt.Errorf("%q must be a number, such as 2 or 0.5", text)
	case digits.MatchString(text):
		return fmt.Errorf("%s is too large", text)
	case target.CanUint():
		return fmt.Errorf("%q must be a whole number, 0 or greater", text)
	}
	return fmt.Errorf("%q must be a whole number", text)
}

// setSize stores a size that is written with a unit, in the unit of its flag.
func setSize(target reflect.Value, text, unit string) error {
	switch size, err := units.ParseBytes(text); {
	case err != nil:
		return err
	case unit == "GIB":
		target.SetFloat(float64(size) / (1 << 30))
	case target.CanInt() && !target.OverflowInt(size):
		target.SetInt(size)
	case target.CanUint() && !target.OverflowUint(uint64(size)):
		target.SetUint(uint64(size))
	default:
		return fmt.Errorf("%s is too large: --help gives the range", text)
	}
	return nil
}
