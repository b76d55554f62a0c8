package keyrestore

import (
	"bytes"
	"encoding/json"
	"errors"
	"hash/crc32"
)

// A Record describes the backup for which a cluster was bootstrapped. It is stored in the file [datadir.Restore].
type Record struct {
	// Cluster is the ID of the new cluster.
	Cluster uint64 `json:"cluster"`
	// Items is the number of keys in the backup, and so the store's revision at the end of the restore.
	Items uint64 `json:"items"`
	// Digest identifies the backup, so that a different backup is refused.
	Digest []byte `json:"digest"`
	// Complete is set once this server has applied the whole restore.
	Complete bool `json:"complete"`
}

// A storedRecord is a record with its checksum. The checksum matters because a corrupt number could open the gate
// before the restore has ended.
type storedRecord struct {
	Record
	// Checksum is the CRC-32 of the record's JSON. It is nil in files that earlier builds have written.
	Checksum *uint32 `json:"checksum"`
}

func (r *Record) checksum() uint32 {
	// The types of a Record's fields can always be encoded.
	text, _ := json.Marshal(r)
	return crc32.ChecksumIEEE(text)
}

func (r *Record) encode() ([]byte, error) {
	return json.Marshal(storedRecord{*r, new(r.checksum())})
}

func (r *Record) decode(text []byte) error {
	var stored storedRecord
	decoder := json.NewDecoder(bytes.NewReader(text))
	// A corrupt field name would otherwise make the checksum look absent, and go unnoticed.
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&stored); err != nil {
		return err
	}
	if stored.Cluster == 0 || stored.Checksum != nil && *stored.Checksum != stored.checksum() {
		return errors.New("it is damaged")
	}
	*r = stored.Record
	return nil
}
