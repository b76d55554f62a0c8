package keyrestore

import (
	"bytes"
	"encoding/json"
	"errors"
	"hash/crc32"
)

// A Record is the content of [datadir.Restore].
type Record struct {
	Cluster  uint64 `json:"cluster"`
	Items    uint64 `json:"items"`
	Digest   []byte `json:"digest"`
	Complete bool   `json:"complete"`
}

// A storedRecord is a record with its checksum. A wrong number in it would open the gate before the restore has ended.
type storedRecord struct {
	Record
	Checksum *uint32 `json:"checksum"` // CRC-32 of the record's JSON; nil in files of earlier builds
}

func (r *Record) checksum() uint32 {
	text, _ := json.Marshal(r) // its types always encode
	return crc32.ChecksumIEEE(text)
}

func (r *Record) encode() ([]byte, error) {
	return json.Marshal(storedRecord{*r, new(r.checksum())})
}

func (r *Record) decode(text []byte) error {
	var stored storedRecord
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // a damaged name would drop the checksum
	if err := decoder.Decode(&stored); err != nil {
		return err
	}
	if stored.Cluster == 0 || stored.Checksum != nil && *stored.Checksum != stored.checksum() {
		return errors.New("it is damaged")
	}
	*r = stored.Record
	return nil
}
