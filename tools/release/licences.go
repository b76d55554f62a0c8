package main

import (
	"bytes"
	"cmp"
	"context"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
)

// licences lists the allowed licences, each recognized by a distinctive
// sentence.
var licences = []struct{ name, sentence string }{
	{"Apache-2.0", "Apache License Version 2.0"},
	{"MIT", "Permission is hereby granted, free of charge, to any person obtaining a copy"},
	{"BSD-3-Clause", "Neither the name of"},
	{"BSD-2-Clause", "Redistributions of source code must retain the above copyright notice"},
	{"ISC", "Permission to use, copy, modify, and/or distribute this software for any purpose"},
	{"Unlicense", "This is free and unencumbered software released into the public domain."},
}

// licenceOf returns a licence text's name, or "" if it is not allowed.
func licenceOf(text []byte) string {
	words := strings.Join(strings.Fields(string(text)), " ")
	for _, l := range licences {
		if strings.Contains(words, l.sentence) {
			return l.name
		}
	}
	return ""
}

// licences returns the licence texts of all dependencies, or an error if one
// is missing or not allowed.
func (r *release) licences(ctx context.Context, program *buildinfo.BuildInfo) ([]byte, error) {
	var all bytes.Buffer
	root, err := outputOf(ctx, r.source, "go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	if err := addLicence(&all, "The Go standard library, "+program.GoVersion, strings.TrimSpace(root)); err != nil {
		return nil, err
	}
	for _, m := range program.Deps {
		m = cmp.Or(m.Replace, m)
		directory, err := r.directoryOf(ctx, m)
		if err == nil {
			err = addLicence(&all, m.Path+" "+m.Version, directory)
		}
		if err != nil {
			return nil, err
		}
	}
	return all.Bytes(), nil
}

// directoryOf downloads a module if necessary, and returns the directory with its source.
func (r *release) directoryOf(ctx context.Context, m *debug.Module) (string, error) {
	printed, err := outputOf(ctx, r.source, "go", "mod", "download", "-json", m.Path+"@"+m.Version)
	if err != nil {
		return "", err
	}
	var module struct{ Dir string }
	return module.Dir, json.Unmarshal([]byte(printed), &module)
}

func addLicence(to *bytes.Buffer, of, directory string) error {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return err
	}
	found := false
	for _, entry := range entries {
		name := strings.ToUpper(entry.Name())
		isLicence := strings.Contains(name, "LICEN") || strings.HasPrefix(name, "COPYING")
		if entry.IsDir() || (!isLicence && !strings.HasPrefix(name, "NOTICE")) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(directory, entry.Name()))
		if err != nil {
			return err
		}
		if isLicence && licenceOf(text) == "" {
			return fmt.Errorf("%s: %s is not an allowed licence", of, entry.Name())
		}
		found = found || isLicence
		fmt.Fprintf(to, "%s\n%s: %s\n%[1]s\n\n%s\n\n", strings.Repeat("=", 80), of, entry.Name(), bytes.TrimSpace(text))
	}
	if !found {
		return fmt.Errorf("%s has no licence", of)
	}
	return nil
}
