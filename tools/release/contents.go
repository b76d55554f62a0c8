package main

import (
	"context"
	"debug/buildinfo"
	"os"
	"path/filepath"
)

// A file is one file of a release.
type file struct {
	name    string
	content []byte
	program bool // whether the file is executable
}

type files []file

// under returns a copy of the files, with the directory prefixed to each name.
func (f files) under(directory string) files {
	moved := make(files, len(f))
	for i, one := range f {
		one.name = directory + one.name
		moved[i] = one
	}
	return moved
}

// contents builds the program and collects its licences and SBOM.
func (r *release) contents(ctx context.Context, p platform) (files, error) {
	name := "driftless"
	if p.system == "windows" {
		name += ".exe"
	}
	program, modules, err := r.compile(ctx, p, name)
	if err != nil {
		return nil, err
	}
	licences, err := r.licences(ctx, modules)
	if err != nil {
		return nil, err
	}
	sbom, err := r.sbom(p, modules)
	if err != nil {
		return nil, err
	}
	contents := files{{name: name, content: program, program: true}}
	for _, own := range []string{"LICENSE-APACHE", "LICENSE-MIT"} {
		text, err := os.ReadFile(filepath.Join(r.source, own))
		if err != nil {
			return nil, err
		}
		contents = append(contents, file{name: own, content: text})
	}
	return append(contents, file{name: "THIRD-PARTY-LICENSES", content: licences}, file{name: "sbom.cdx.json", content: sbom}), nil
}

// compile returns the binary and its build information.
func (r *release) compile(ctx context.Context, p platform, name string) ([]byte, *buildinfo.BuildInfo, error) {
	folder, err := os.MkdirTemp("", "driftless-release-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(folder) //nolint:errcheck // A leftover temporary directory does no harm.
	overlay, err := r.simulator(ctx, folder)
	if err != nil {
		return nil, nil, err
	}
	path := filepath.Join(folder, name)
	build := command(ctx, r.source, "go", "build", "-overlay", overlay, "-trimpath", "-buildvcs=true", "-ldflags=-s -w -buildid=", "-o", path, "./cmd/driftless")
	build.Stderr = os.Stderr
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath", "GOWORK=off", "GOAMD64=v1", "GOARM64=v8.0", "GOOS="+p.system, "GOARCH="+p.processor)
	if err := build.Run(); err != nil {
		return nil, nil, err
	}
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	program, err := os.ReadFile(path)
	return program, info, err
}
