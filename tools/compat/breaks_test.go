//go:build slow && linux

package main

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var withBreaks = flag.Bool("breaks", false, "break a copy of a release, and see that the checks find it")

// breaks are changes to the source of 0.7.0, by its own paths, each with what a check has to say of it.
var breaks = []struct{ file, before, after, want string }{
	{"cmd/driftless/certificates.go", `help:"Renew`, `name:"again" help:"Renew`, "certificates --renew: the exit code is 2"},
	{"cmd/driftless/playground.go", `placeholder:"DIR"`, `name:"to"`, "playground --out DIR: the exit code is 2"},
	{"cmd/driftless/explain.go", `"seed-%d"`, `"run-%d"`, "the file seed-7.html is missing"},
	{
		"cmd/driftless/kv.go", "c.Put(ctx, p.Key, value)", "c.Put(ctx, p.Key, value[:min(4, len(value))])",
		"kv put hello world: the list of keys is",
	},
	{"typed/client.go", "func Query[", "func Ask[", "typed.Query: removed"},
	{"adapters/etcdtest/etcdtest.go", "func Run[", "func Test[", "adapters/etcdtest.Run: removed"},
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// compareCopies returns a comparison in which a copy of a release stands for today's source. The copy gets the given
// folders of the repository, which the checks expect in today's source.
func compareCopies(t *testing.T, old, copied string, folders ...string) (c *comparison, repository string) {
	t.Helper()
	if !*withBreaks {
		t.Skip("it builds two releases: run it with -breaks")
	}
	repository, err := filepath.Abs("../..")
	must(t, err)
	t.Setenv("GOFLAGS", "-trimpath") // so that both copies share what is compiled
	t.Setenv("CGO_ENABLED", "0")
	found, err := releases(released, old, copied)
	must(t, err)
	c = &comparison{
		old: found[0], new: &release{name: "broken", commit: found[len(found)-1].commit},
		folder: t.TempDir(), terminal: t.Output(), report: &report{},
	}
	must(t, c.old.checkOut(t.Context(), repository, t.TempDir()))
	must(t, c.new.checkOut(t.Context(), repository, t.TempDir()))
	for _, folder := range folders {
		must(t, os.CopyFS(filepath.Join(c.new.source, folder), os.DirFS(filepath.Join(repository, folder))))
	}
	return c, repository
}

func TestTheRetriedServiceWithoutAPeerPortIsFound(t *testing.T) {
	c, _ := compareCopies(t, "0.12.0", "0.13.0", librarySource)
	must(t, c.library(t.Context()))
	got := c.report.Results[0].Differences
	t.Log(strings.Join(got, "\n"))
	const want = `retried-service/peers connect after a busy client port and a TCP listener: was "ok true", is "ok false"`
	if !slices.Contains(got, want) {
		t.Errorf("got the differences above, want %q among them", want)
	}
}

// The breaks share one test, because they share one build.
func TestBreaksInACopyOfAReleaseAreFound(t *testing.T) {
	c, repository := compareCopies(t, "0.7.0", "0.7.0", apidiffFolder, "internal/checks/released/testdata/0.7.0")
	for _, b := range breaks {
		name := filepath.Join(c.new.source, b.file)
		text, err := os.ReadFile(name)
		must(t, err)
		must(t, writeFile(name, []byte(strings.Replace(string(text), b.before, b.after, 1))))
	}
	must(t, c.old.build(t.Context(), repository, t.TempDir()))
	must(t, c.new.build(t.Context(), repository, t.TempDir()))
	must(t, c.manual(t.Context()))
	must(t, c.api(t.Context()))

	var got strings.Builder
	c.report.WriteText(&got)
	t.Log(got.String())
	for _, b := range breaks {
		if !strings.Contains(got.String(), b.want) {
			t.Errorf("got the report above, want %q in it for the change of %s", b.want, b.file)
		}
	}
}
