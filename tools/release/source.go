package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/version"
)

// A release identifies the commit being built.
type release struct {
	source  string // the directory of a clean clone of the commit
	number  string // the contents of internal/version/VERSION, such as 1.2.3 or 1.2.3-dev
	version string // the full version that the binary reports, such as v0.7.0
	commit  string
	date    time.Time // the time of the commit
}

// checkOut clones the current commit of the repository at from into the directory source, and reads the commit's
// version, hash and date.
func checkOut(ctx context.Context, from, source string) (*release, error) {
	top, err := outputOf(ctx, from, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, fmt.Errorf("a release is built from a commit: run this in a clone of the repository: %w", err)
	}
	top = strings.TrimSpace(top)
	changed, err := outputOf(ctx, top, "git", "status", "--porcelain")
	if err != nil {
		return nil, err
	}
	if _, err := outputOf(ctx, top, "git", "clone", "--quiet", "--shared", "--no-tags", ".", source); err != nil {
		return nil, err
	}
	printed, err := outputOf(ctx, source, "git", "log", "-1", "--format=%H %ct %h %s")
	if err != nil {
		return nil, err
	}
	words := strings.SplitN(strings.TrimSpace(printed), " ", 3)
	unix, err := strconv.ParseInt(words[1], 10, 64)
	if err != nil {
		return nil, err
	}
	if changed != "" {
		fmt.Fprintf(os.Stderr, "release: it is built from the commit %s; these changes are not in it:\n%s", words[2], changed)
	}
	number, err := os.ReadFile(filepath.Join(source, "internal", "version", "VERSION"))
	if err != nil {
		return nil, err
	}
	r := &release{source: source, number: strings.TrimSpace(string(number)), commit: words[0], date: time.Unix(unix, 0).UTC()}
	r.version = version.Name(r.number, r.commit)
	return r, r.tag(ctx, top)
}

// tag gives the clone the release's tag, unless the commit is a development version. The clone has no other tags,
// because Go embeds the commit's tag in the binary, so other tags would break reproducibility. It returns an error if
// the commit's version tags in the repository at top disagree with the file VERSION.
func (r *release) tag(ctx context.Context, top string) error {
	printed, err := outputOf(ctx, top, "git", "tag", "--points-at", "HEAD", "--list", "v[0-9]*")
	if err != nil {
		return err
	}
	if tags := strings.Fields(printed); len(tags) > 0 && !slices.Contains(tags, "v"+r.number) {
		return fmt.Errorf("the commit has the tag %s, but internal/version/VERSION in it says %s: tag the commit that has the right number", tags[0], r.number)
	}
	if r.version != "v"+r.number {
		return nil
	}
	_, err = outputOf(ctx, r.source, "git", "tag", r.version)
	return err
}

// command returns a command that gets SIGINT on cancellation, so that it can
// remove its temporary files.
func command(ctx context.Context, directory, name string, arguments ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, arguments...)
	c.Dir = directory
	c.WaitDelay = 10 * time.Second
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	return c
}

// outputOf runs a command and returns what it prints.
func outputOf(ctx context.Context, directory, name string, arguments ...string) (string, error) {
	var stderr bytes.Buffer
	c := command(ctx, directory, name, arguments...)
	c.Stderr = &stderr
	printed, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", name, strings.Join(arguments, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(printed), nil
}
