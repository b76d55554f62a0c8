//go:build slow

package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// asAnImage tries an image where there can be one: on Linux.
var asAnImage func(t *testing.T, dist string)

// TestARelease builds what there is for this platform once, and does with it what users do.
func TestARelease(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the program: go test without -short")
	}
	here := platform{runtime.GOOS, runtime.GOARCH}
	first := mustBuild(t, "../..", options{platform: here.String()})
	t.Run("has the same bytes when another clone builds it", func(t *testing.T) {
		clone := filepath.Join(t.TempDir(), "another")
		mustRun(t, ".", "git", "clone", "--quiet", "--shared", "../..", clone)
		_, _ = outputOf(t.Context(), clone, "git", "tag", "v0.0.1", "HEAD~1") // of which Go would make another version; not in a shallow clone
		second := mustBuild(t, clone, options{platform: here.String()})
		one := read(t, filepath.Join(first, checksumsFile))
		other := read(t, filepath.Join(second, checksumsFile))
		if !bytes.Equal(one, other) {
			t.Errorf("the sums are\n%s, and then\n%s", one, other)
		}
	})
	t.Run("has the sums that users check", func(t *testing.T) {
		if _, err := exec.LookPath("sha256sum"); err != nil && os.Getenv("CI") != "true" {
			t.Skip("needs sha256sum, of GNU coreutils")
		}
		mustRun(t, first, "sha256sum", "--check", "--strict", checksumsFile)
	})
	t.Run("works unpacked, without the source and the go command", func(t *testing.T) { worksUnpacked(t, first, here) })
	if asAnImage != nil {
		t.Run("has a small image with nothing but the program", func(t *testing.T) { inspect(t, read(t, only(t, first, "*-image.tar"))) })
		t.Run("serves from its image, as the image's user", func(t *testing.T) { asAnImage(t, first) })
	}
}

// mustBuild builds what is chosen from a clone, and returns the directory that it is in.
func mustBuild(t *testing.T, from string, c options) string {
	t.Helper()
	c.out = t.TempDir()
	if err := c.build(t.Context(), from); err != nil {
		t.Fatal(err)
	}
	return c.out
}

// mustRun runs a command that has to succeed.
func mustRun(t *testing.T, directory, name string, arguments ...string) string {
	t.Helper()
	said, err := outputOf(t.Context(), directory, name, arguments...)
	if err != nil {
		t.Fatal(err)
	}
	return said
}

// only is the one file in a directory that a pattern matches.
func only(t *testing.T, directory, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(directory, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s matches %q, %v", pattern, found, err)
	}
	return found[0]
}

// imageIn reads an image as Docker does: its configuration, and its only layer.
func imageIn(t *testing.T, image []byte) (c imageConfiguration, layer []byte) {
	t.Helper()
	archive := unpack(t, image)
	var known []dockerManifest
	if err := json.Unmarshal(archive["manifest.json"], &known); err != nil || len(known) != 1 || len(known[0].Layers) != 1 {
		t.Fatalf("%v in %q", err, archive["manifest.json"])
	}
	if err := json.Unmarshal(archive[known[0].Config], &c); err != nil {
		t.Fatal(err)
	}
	compressed, err := gzip.NewReader(bytes.NewReader(archive[known[0].Layers[0]]))
	if err == nil {
		layer, err = io.ReadAll(compressed)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c, layer
}

func inspect(t *testing.T, image []byte) {
	t.Helper()
	if len(image) > 25e6 {
		t.Errorf("the image has %d bytes: more than 25 MB", len(image))
	}
	c, layer := imageIn(t, image)
	if c.Run.User != "65532:65532" || c.Run.Labels["driftless.core"] != raft.Fingerprint {
		t.Errorf("the image runs as %q, with the core %q", c.Run.User, c.Run.Labels["driftless.core"])
	}
	if files := unpack(t, layer); len(files) != 6 {
		t.Errorf("there are %d files in the image", len(files))
	}
}

func unpack(t *testing.T, archive []byte) map[string][]byte {
	t.Helper()
	unpacked := map[string][]byte{}
	for from := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := from.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if unpacked[header.Name], err = io.ReadAll(from); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.HasSuffix(archive, make([]byte, 1024)) {
		t.Error("the archive has no end")
	}
	return unpacked
}
