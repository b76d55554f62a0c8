package kvjson

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	jsonv2 "github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// An Export reads the keys that Driftless, etcd or Consul has exported. Its fields allow a loss that is otherwise an
// error: of etcd's keys with a lease, of Consul's flags, and of all values.
type Export struct {
	SkipLeased  bool
	DropFlags   bool
	EmptyValues bool
}

// entryBytesMax is more than the JSON of the longest key and value.
const entryBytesMax = 8 << 20

var (
	etcdStart  = regexp.MustCompile(`^\s*\{\s*"(header|kvs|count)"`)
	listStart  = regexp.MustCompile(`^\s*\[`)
	otherStart = regexp.MustCompile(`^\s*[^\s[{]`)
)

// Read calls each for every key, and holds only one key in memory at a time. An error in the input names its line.
func (e Export) Read(from io.Reader, each func(*api.Change) error) error {
	return (&exportReader{Export: e, each: each}).readAll(from)
}

func (r *exportReader) readAll(from io.Reader) error {
	text := bufio.NewReader(asUTF8(from))
	start, _ := text.Peek(512) // If the read fails, the decoder reports the error later.
	r.from, r.decoder = text, json.NewDecoder(r)
	var err error
	isBlank := false
	switch {
	case otherStart.Match(start):
		return errors.New("the input is not JSON with keys: give etcdctl the flag '-w json', or use 'kv export' of Driftless or Consul")
	case etcdStart.Match(start):
		err = r.readEtcd()
	case listStart.Match(start):
		err = r.readList(r.listEntry)
	default:
		isBlank = !r.decoder.More()
		err = r.readEntries(ownEntry)
	}
	if err == nil {
		r.noteLine()
		if _, end := r.decoder.Token(); !errors.Is(end, io.EOF) {
			err = cmp.Or(end, errors.New("more text follows the keys"))
		}
	}
	switch {
	case err == nil && isBlank: // Even an export without keys has some JSON.
		return errors.New("the input is empty: check that the command that wrote it has succeeded")
	case err == nil || r.stopped:
		return err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("the text ends too early")
	}
	return fmt.Errorf("line %d: %w", max(1, r.line), err)
}

type exportReader struct {
	Export
	from    io.Reader
	each    func(*api.Change) error
	decoder *json.Decoder

	ahead   []byte // ahead is what the decoder has read after offset.
	offset  int64
	breaks  int // breaks counts the line breaks before offset.
	line    int // line is the line on which the present entry begins.
	stopped bool

	namespace namespace // namespace is the namespace of the present entry.
	leased    uint64    // leased counts the keys that were skipped because they have a lease.
	counted   uint64    // counted is the number of keys according to etcd.
	unknown   error     // unknown describes the first unknown field in etcd's entries.
}

// Read implements [io.Reader].
func (r *exportReader) Read(into []byte) (int, error) {
	if len(r.ahead) > entryBytesMax {
		return 0, fmt.Errorf("an entry, or the blank space before it, has more than %d MiB", entryBytesMax>>20)
	}
	// The decoder scans all blank space again after each read, so the reads must grow with it.
	least := min(len(into), 1+len(r.ahead)/4)
	n, err := io.ReadAtLeast(r.from, into[:min(len(into), max(least, 64<<10))], least)
	if n > 0 {
		err = nil // The next read returns the error again.
	}
	r.ahead = append(r.ahead, into[:n]...)
	return n, err
}

// noteLine finds the line of the next value.
func (r *exportReader) noteLine() {
	used := r.decoder.InputOffset() - r.offset
	r.breaks += bytes.Count(r.ahead[:used], []byte("\n"))
	r.ahead, r.offset = r.ahead[used:], r.offset+used
	gap := len(r.ahead) - len(bytes.TrimLeft(r.ahead, ", \t\r\n"))
	r.line = 1 + r.breaks + bytes.Count(r.ahead[:gap], []byte("\n"))
}

// An entryParser returns nil for a key that is left out.
type entryParser func(text []byte) (*api.Change, error)

func (r *exportReader) readEntries(parse entryParser) error {
	for r.decoder.More() {
		r.noteLine()
		var text json.RawMessage
		if err := r.decoder.Decode(&text); err != nil {
			return err
		}
		r.namespace = namespace{}
		change, err := parse(text)
		switch key := change.GetKey(); {
		case err != nil:
			return err
		case change == nil:
			continue
		case key == "" || len(key) > protocol.KeyBytesMax || !utf8.ValidString(key):
			return fmt.Errorf("keys have 1 to %d bytes of UTF-8, not %.40q", protocol.KeyBytesMax, key)
		case len(change.GetValue()) > protocol.ValueBytesMax:
			return fmt.Errorf("the value of %q has %d bytes, and may have %d", key, len(change.GetValue()), protocol.ValueBytesMax)
		case change.GetTtlMs() > 0 && protocol.ConditionalWriteBytes(key, change.GetValue()) > protocol.TransactionBytesMax:
			return fmt.Errorf("%.40q has a TTL, and is too large to be written only if it is absent: "+
				"remove it from the input, and store it with 'driftless kv put --ttl'", key)
		}
		if err := r.each(change); err != nil {
			r.stopped = true
			return err
		}
	}
	return nil
}

func (r *exportReader) readList(parse entryParser) error {
	if token, err := r.decoder.Token(); token != json.Delim('[') {
		return cmp.Or(err, errors.New("a list of keys is expected"))
	}
	if err := r.readEntries(parse); err != nil {
		return err
	}
	_, err := r.decoder.Token()
	return err
}

// listEntry reads an element of a JSON list, which is either an entry from Consul or an entry of a Driftless export
// that jq has turned into a list. The value alone can't tell them apart, because a plain value may happen to be valid
// base64.
func (r *exportReader) listEntry(text []byte) (*api.Change, error) {
	var has struct{ Flags, Revision, Base64, TTL, Progress, Incomplete any }
	_ = json.Unmarshal(text, &has) // JSON that is not an object leaves all these fields nil.
	switch {
	case has.Flags != nil:
		return r.consulEntry(text)
	case has.Revision != nil || has.Base64 != nil || has.TTL != nil || has.Progress != nil || has.Incomplete != nil:
		return ownEntry(text)
	}
	return nil, errors.New(`this entry of a list has neither Consul's "flags" nor a "revision": ` +
		`if its value is plain text, convert the list with jq -c '.[]'`)
}

func (r *exportReader) consulEntry(text []byte) (*api.Change, error) {
	var entry struct {
		Key, Namespace, Partition string
		Flags                     uint64
		Value                     []byte
	}
	switch err := Decode(text, &entry); {
	case err != nil:
		return nil, fmt.Errorf("an entry with flags must come from 'consul kv export': %w", err)
	case entry.Flags != 0 && !r.DropFlags:
		return nil, fmt.Errorf("%q has flags, which would be lost: allow that with --drop-flags", entry.Key)
	}
	r.namespace = namespace{cmp.Or(entry.Partition, "default"), cmp.Or(entry.Namespace, "default")}
	return &api.Change{Key: entry.Key, Value: entry.Value, TtlMs: -1}, nil
}

func (r *exportReader) readEtcd() error {
	_, err := r.decoder.Token()
	for err == nil && r.decoder.More() {
		r.noteLine()
		var name, value any
		name, err = r.decoder.Token()
		if name == "kvs" {
			err = r.readList(r.etcdEntry)
		} else if err == nil {
			err = r.decoder.Decode(&value)
		}
		if count, is := value.(float64); is && name == "count" {
			r.counted = uint64(max(count, 0))
		}
		if more, _ := value.(bool); more && name == "more" {
			return errors.New("etcd has left out keys: export them without --limit")
		}
	}
	if err == nil {
		_, err = r.decoder.Token()
	}
	return err
}

func (r *exportReader) etcdEntry(text []byte) (*api.Change, error) {
	var entry struct {
		Key, Value []byte
		Lease      jsonv1.Number
		// Every key gets a new revision here, so these are not used.
		Version  any
		Created  any `json:"create_revision"`
		Modified any `json:"mod_revision"`
	}
	err := Decode(text, &entry)
	if err != nil { // A later etcd may have more fields. Any other fault is found again.
		r.unknown, err = cmp.Or(r.unknown, err), reworded(jsonv2.Unmarshal(text, &entry, lossless))
	}
	switch isLeased := entry.Lease != "" && entry.Lease != "0"; {
	case err != nil:
		return nil, err
	case isLeased && r.SkipLeased:
		r.leased++
		return nil, nil
	case isLeased:
		return nil, fmt.Errorf("%q has a lease, and would never expire here: leave such keys out with --skip-leased", entry.Key)
	}
	return &api.Change{Key: string(entry.Key), Value: entry.Value, TtlMs: -1}, nil
}
