//go:build linux

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAddressesAreOpenedAsTheyAreAndFilesByTheirWholePath(t *testing.T) {
	folder := t.TempDir()
	asked := filepath.Join(folder, "asked")
	if err := os.WriteFile(filepath.Join(folder, "xdg-open"), []byte("#!/bin/sh\necho \"$1\" > "+asked+"\n"), 0o700); err != nil { //nolint:gosec // it is a program
		t.Fatal(err)
	}
	t.Setenv("PATH", folder)
	directory, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for page, opened := range map[string]string{"http://127.0.0.1:7460/": "http://127.0.0.1:7460/", "report.html": filepath.Join(directory, "report.html")} {
		if err := Open(page); err != nil {
			t.Fatal(err)
		}
		if said, err := os.ReadFile(asked); err != nil || strings.TrimSpace(string(said)) != opened {
			t.Errorf("%s is opened as %q, %v", page, said, err)
		}
	}
}

func TestWhereThereIsNoBrowserThatIsSaid(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if Open("report.html") == nil {
		t.Error("Open succeeded without a browser")
	}
}
