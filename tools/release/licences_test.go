package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNothingIsHandedOutWhoseLicenceForbidsIt(t *testing.T) {
	for _, c := range []struct{ file, text, refusal string }{
		{"LICENSE", "Permission is hereby granted, free\nof charge, to any person obtaining a copy of this", ""},
		{"LICENSE", "GNU GENERAL PUBLIC LICENSE Version 3", "is not an allowed licence"},
		{"README", "Permission is hereby granted", "has no licence"},
	} {
		directory := t.TempDir()
		if err := os.WriteFile(filepath.Join(directory, c.file), []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		var all bytes.Buffer
		err := addLicence(&all, "something", directory)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s with %q: %v", c.file, c.text, err)
		}
	}
}
