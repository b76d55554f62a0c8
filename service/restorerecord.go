package service

import (
	"bytes"
	"encoding/json"
	"errors"
	"hash/crc32"
)

// A restoreRecord is the content of [datadir.Restore].
type restoreRecord struct {
	Cluster  uint64 `json:"cluster"`
	Items    uint64 `json:"items"`
	Digest   []byte `json:"digest"`
	Complete bool   `json:"complete"`
}

// A storedRestoreRecord is a record with its checksum. A wrong number in it would open the gate before the restore has ended.
type storedRestoreRecord struct {
	restoreRecord
	Checksum *uint32 `json:"checksum"` // CRC-32 of the record's JSON; nil in files of earlier builds
}

func (r *restoreRecord) checksum() uint32 {
	text, _ := json.Marshal(r) // its types always encode
	return crc32.ChecksumIEEE(text)
}

func (r *restoreRecord) encode() ([]byte, error) {
	return json.Marshal(storedRestoreRecord{*r, new(r.checksum())})
}

func (r *restoreRecord) decode(text []byte) error {
	var stored storedRestoreRecord
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // a damaged name would drop the checksum
	if err := decoder.Decode(&stored); err != nil {
		return err
	}
	if stored.Cluster == 0 || stored.Checksum != nil && *stored.Checksum != stored.checksum() {
		return errors.New("it is damaged")
	}
	*r = stored.restoreRecord
	return nil
}
