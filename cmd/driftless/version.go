package main

import (
	"fmt"
	"io"
	"runtime"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/version"
	"github.com/driftless-raft/driftless/raft"
)

type versionCommand struct {
	JSON bool `help:"Print one JSON object instead of text."`
}

// A versionReport is the output of `version`.
type versionReport struct {
	Version string `json:"version"`          // the version of this binary
	Core    string `json:"core"`             // the fingerprint of the Raft core
	Go      string `json:"go"`               // the version it was built with
	System  string `json:"system"`           // operating system and architecture
	Commit  string `json:"commit,omitempty"` // the commit that the binary was built from, if known
}

// Run prints the version.
func (v versionCommand) Run(s cli.Streams) error {
	own := &versionReport{cli.Version(), raft.Fingerprint, runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH, version.Own().Commit}
	return s.Print(v.JSON, own)
}

// WriteText writes the result for people.
func (v *versionReport) WriteText(out io.Writer) {
	fmt.Fprintf(out, "driftless %s\ncore %s\n%s %s\n", v.Version, v.Core, v.Go, v.System)
	if v.Commit != "" {
		fmt.Fprintf(out, "commit %s\n", v.Commit)
	}
}
