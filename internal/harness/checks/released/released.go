// Package released holds data written by earlier releases, for tests that
// later releases can read all of it.
//
//	directory := released.Unpack(t, "0.6.0/server1") // a server's directory
//	tape := released.Read(t, "0.6.0/short.tape")
//	released.Expect(t, "0.6.0/cluster", &cluster)    // what was written down beside the samples
//
// testdata has a folder for each release that changed a format. `make`
// regenerates its samples from the repository's history. The samples represent
// users' data, so they are never edited.
package released

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
)

//go:embed testdata
var samples embed.FS

// ForEach runs a test once for each release that has samples. Each has all the kinds of samples that 0.6.0 has.
func ForEach(t *testing.T, test func(t *testing.T, release string)) {
	t.Helper()
	folders, err := samples.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, folder := range folders {
		t.Run(folder.Name(), func(t *testing.T) { test(t, folder.Name()) })
	}
}

// All returns a sample of every release that has it, such as "0.7.0/custom" and "0.8.0/custom" for "custom". A test that
// uses All covers the samples of a new release without a change.
func All(t testing.TB, name string) (found []string) {
	t.Helper()
	files, err := fs.Glob(samples, "testdata/*/"+name+".*")
	if len(files) == 0 {
		t.Fatalf("got no sample %s and %v, want some", name, err)
	}
	for _, file := range files {
		found = append(found, path.Base(path.Dir(file))+"/"+name)
	}
	return slices.Compact(found)
}

// Unpack extracts a directory sample into a temporary folder and returns its
// path.
func Unpack(t testing.TB, name string) string {
	t.Helper()
	folder := t.TempDir()
	archive := tar.NewReader(bytes.NewReader(Read(t, name+".tar")))
	for {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return filepath.Join(folder, filepath.Base(name))
		}
		if err == nil {
			err = unpack(filepath.Join(folder, filepath.FromSlash(entry.Name)), entry, archive)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
}

// unpack creates a folder or a sparse file: the samples are mostly zeros.
func unpack(name string, entry *tar.Header, from io.Reader) error {
	if entry.Typeflag == tar.TypeDir {
		return os.MkdirAll(name, 0o700)
	}
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	var block, zeros [1 << 16]byte
	for at := int64(0); err == nil; {
		var n int
		n, err = io.ReadFull(from, block[:])
		if !bytes.Equal(block[:n], zeros[:n]) {
			if _, err := file.WriteAt(block[:n], at); err != nil {
				return errors.Join(err, file.Close())
			}
		}
		at += int64(n)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	}
	return errors.Join(err, file.Truncate(entry.Size), file.Close(), os.Chtimes(name, entry.ModTime, entry.ModTime))
}

// Read returns the bytes of a sample.
func Read(t testing.TB, name string) []byte {
	t.Helper()
	packed, err := samples.ReadFile("testdata/" + name + ".gz")
	if err != nil {
		t.Fatal(err)
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	all, err := io.ReadAll(unpacked)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return all
}

// Expect decodes the JSON file that describes a sample's expected contents.
func Expect(t testing.TB, name string, into any) {
	t.Helper()
	text, err := samples.ReadFile("testdata/" + name + ".json")
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}
