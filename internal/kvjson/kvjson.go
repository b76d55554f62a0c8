// Package kvjson reads keys and transactions from JSON, for HTTP and the command line alike. It refuses whatever it would
// otherwise drop or change, because that may be a condition, or a part of a value.
package kvjson

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/units"
)

// A Transaction makes all changes if all conditions hold.
type Transaction struct {
	If []struct {
		Key      string  `json:"key"`
		Revision *uint64 `json:"revision"`
	} `json:"if"`
	Then []Change `json:"then"`
}

// A Change has exactly one of Value, Base64 and Delete.
type Change struct {
	Key    string  `json:"key"`
	Value  *string `json:"value"`
	Base64 []byte  `json:"base64"`
	Delete bool    `json:"delete"`
	TTL    *string `json:"ttl"`
}

// transactionBytesMax is more than the JSON of the longest transaction.
const transactionBytesMax = 16 << 20

// ReadTransaction reads a file with one transaction, in UTF-8 or UTF-16.
func ReadTransaction(from io.Reader) (*api.TransactRequest, error) {
	text, err := io.ReadAll(io.LimitReader(asUTF8(from), transactionBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(text) > transactionBytesMax {
		return nil, fmt.Errorf("the input has more than %d MiB: check that it is the right file", transactionBytesMax>>20)
	}
	var t Transaction
	if err := Decode(text, &t); err != nil {
		return nil, err
	}
	return t.Request()
}

// Request returns the transaction as a request.
func (t *Transaction) Request() (*api.TransactRequest, error) {
	request := &api.TransactRequest{}
	for _, c := range t.If {
		if c.Revision == nil {
			return nil, fmt.Errorf("the condition on %q needs a revision, which is 0 for a missing key", c.Key)
		}
		request.Conditions = append(request.Conditions, &api.Condition{Key: c.Key, Revision: *c.Revision})
	}
	for _, c := range t.Then {
		change, err := c.message()
		if err != nil {
			return nil, err
		}
		request.Changes = append(request.Changes, change)
	}
	return request, nil
}

func (c *Change) message() (*api.Change, error) {
	change := &api.Change{Key: c.Key, Value: c.Base64, Delete: c.Delete}
	if stores := c.Value != nil || c.Base64 != nil; stores == c.Delete || c.Value != nil && c.Base64 != nil {
		return nil, fmt.Errorf(`%q needs exactly one of "value", "base64" and "delete"`, c.Key)
	}
	if c.Value != nil {
		change.Value = []byte(*c.Value)
	}
	var err error
	if c.TTL != nil {
		change.TtlMs, err = ParseTTL(*c.TTL)
	}
	return change, err
}

// ParseTTL returns the milliseconds of a time to live, or -1 for "forever".
func ParseTTL(text string) (int64, error) {
	if text == "forever" {
		return -1, nil
	}
	ttl, err := units.ParseDuration(text)
	if err != nil || ttl < protocol.MinTTL || ttl > protocol.MaxTTL {
		return 0, fmt.Errorf("the time to live is %q, and must be a second to a year, such as 10s or 7d, or forever", text)
	}
	return (ttl + time.Millisecond - 1).Milliseconds(), nil
}

// FormatTTL returns a time to live as text, which is empty if there is none.
func FormatTTL(ms uint64) string {
	if ms == 0 {
		return ""
	}
	return (time.Duration(ms) * time.Millisecond).String()
}

// lossless makes the decoder refuse a repeated field, invalid UTF-8 and an unpaired surrogate. Otherwise it accepts what
// encoding/json does, because scripts send names in any case, null for a field that they don't set, and base64 with
// line breaks.
var lossless = json.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	jsontext.AllowDuplicateNames(false),
	jsontext.AllowInvalidUTF8(false),
	jsonv1.ReportErrorsWithLegacySemantics(false), // The newer errors name the field, and need no second pass.
)

// Decode reads one value, without unknown or repeated fields, and without anything that would become U+FFFD.
func Decode(text []byte, into any) error {
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	if _, is := into.(*Transaction); is && hasTooManyParts(text) {
		return fmt.Errorf("a transaction has at most %d conditions and as many changes", protocol.TransactionPartsMax)
	}
	return reworded(json.Unmarshal(text, into, lossless, json.RejectUnknownMembers(true)))
}

// hasTooManyParts reports whether a transaction exceeds the limit, without the memory that decoding all its parts would
// take. The decoder skips the elements that don't fit into an array.
func hasTooManyParts(text []byte) bool {
	const limit = protocol.TransactionPartsMax
	var first struct{ If, Then [limit + 1]jsontext.Value }
	_ = json.Unmarshal(text, &first, lossless) // The full decoding reports the same error.
	return first.If[limit] != nil || first.Then[limit] != nil
}

// reworded returns an error of the JSON library without the name of its package, or nil.
func reworded(err error) error {
	if err == nil {
		return nil
	}
	_, cause, _ := strings.Cut(err.Error(), ": ")
	// The library describes these errors by Go types, which mean nothing to the author of the JSON.
	if wrong, is := errors.AsType[*json.SemanticError](err); is {
		cause = describe(wrong)
	}
	return fmt.Errorf("the JSON is invalid: %s", cause)
}

// describe says which value does not fit, and why.
func describe(wrong *json.SemanticError) string {
	switch {
	case errors.Is(wrong, json.ErrUnknownName):
		return fmt.Sprintf("unknown field %q", wrong.JSONPointer.LastToken())
	case wrong.JSONPointer == "":
		return "an object is expected"
	case errors.As(wrong, new(base64.CorruptInputError)):
		return fmt.Sprintf("%q is not base64", wrong.JSONPointer)
	case wrong.Err != nil:
		return fmt.Sprintf("%q has a wrong value: %v", wrong.JSONPointer, wrong.Err)
	}
	return fmt.Sprintf("%q has a value of the wrong type", wrong.JSONPointer)
}

// asUTF8 removes a byte order mark, and converts UTF-16 to UTF-8. It passes other bytes on unchanged, so that [Decode]
// still sees invalid UTF-8, which a UTF-8 decoder would replace with U+FFFD.
func asUTF8(from io.Reader) io.Reader {
	return transform.NewReader(from, unicode.BOMOverride(transform.Nop))
}
