// Package kvjson reads keys and transactions from JSON, for HTTP and the command line alike. It refuses whatever it would
// otherwise drop or change, because that may be a condition, or a part of a value.
package kvjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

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
	text, err := io.ReadAll(io.LimitReader(new(textDecoder).reader(from), transactionBytesMax+1))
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

var byteOrderMark = []byte("\ufeff")

// Decode reads one value, without unknown or repeated fields, and without anything that would become U+FFFD.
func Decode(text []byte, into any) error {
	text = bytes.TrimPrefix(text, byteOrderMark)
	if !utf8.Valid(text) {
		return errors.New("the text is not UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return fmt.Errorf("the JSON is invalid: %s", strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("more text follows the JSON")
	}
	return checkLossless(text)
}

// checkLossless returns an error if package json drops or changes a part of a valid text.
func checkLossless(text []byte) error {
	if err := checkEscapes(text); err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return checkNames(decoder)
}

// checkNames returns an error if an object in the next value, which is valid, has a name twice.
func checkNames(decoder *json.Decoder) error {
	opening, _ := decoder.Token()
	if _, nests := opening.(json.Delim); !nests {
		return nil
	}
	names := map[string]bool{}
	for decoder.More() {
		if opening == json.Delim('{') {
			token, _ := decoder.Token()
			// Package json matches names regardless of case, and even treats ſ as s.
			name := strings.ToLower(strings.ToUpper(fmt.Sprint(token)))
			if names[name] {
				return fmt.Errorf("the JSON has %q twice", name)
			}
			names[name] = true
		}
		if err := checkNames(decoder); err != nil {
			return err
		}
	}
	_, err := decoder.Token()
	return err
}
