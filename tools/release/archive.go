package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"strings"
	"time"
)

// pack creates a reproducible tar archive, with fixed owners and one date.
// Names that end in a slash are directories.
func pack(contents files, date time.Time) ([]byte, error) {
	var packed bytes.Buffer
	to := tar.NewWriter(&packed)
	for _, f := range contents {
		header := &tar.Header{Name: f.name, Mode: 0o644, Size: int64(len(f.content)), ModTime: date, Format: tar.FormatPAX}
		if f.program {
			header.Mode = 0o755
		}
		if strings.HasSuffix(f.name, "/") {
			header.Typeflag = tar.TypeDir
			header.Mode = 0o700
			header.Uid = imageUID
			header.Gid = imageUID
		}
		if err := to.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := to.Write(f.content); err != nil {
			return nil, err
		}
	}
	err := to.Close()
	return packed.Bytes(), err
}

// compress returns content in gzip format. It ignores errors, because it writes to memory with a valid compression
// level, which can't fail.
func compress(content []byte) []byte {
	var compressed bytes.Buffer
	to, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	_, _ = to.Write(content)
	_ = to.Close()
	return compressed.Bytes()
}
