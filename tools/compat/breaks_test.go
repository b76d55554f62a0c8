//go:build slow && linux

package main

import (
	"flag"
	"os"
	"path/filepath"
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

// The breaks share one test, because they share one build.
func TestBreaksInACopyOfAReleaseAreFound(t *testing.T) {
	if !*withBreaks {
		t.Skip("it builds a release twice: run it with -breaks")
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	repository, err := filepath.Abs("../..")
	must(err)
	t.Setenv("GOFLAGS", "-trimpath") // so that both copies share what is compiled
	t.Setenv("CGO_ENABLED", "0")
	found, err := releases(released, "0.7.0")
	must(err)
	c := &comparison{
		old: found[0], new: &release{name: "broken", commit: found[0].commit},
		folder: t.TempDir(), terminal: t.Output(), report: &report{},
	}
	must(c.old.checkOut(t.Context(), repository, t.TempDir()))
	must(c.new.checkOut(t.Context(), repository, t.TempDir()))
	for _, folder := range []string{apidiffFolder, "internal/checks/released/testdata/0.7.0"} {
		must(os.CopyFS(filepath.Join(c.new.source, folder), os.DirFS(filepath.Join(repository, folder))))
	}
	for _, b := range breaks {
		name := filepath.Join(c.new.source, b.file)
		text, err := os.ReadFile(name)
		must(err)
		must(writeFile(name, []byte(strings.Replace(string(text), b.before, b.after, 1))))
	}
	must(c.old.build(t.Context(), repository, t.TempDir()))
	must(c.new.build(t.Context(), repository, t.TempDir()))
	must(c.manual(t.Context()))
	must(c.api(t.Context()))

	var got strings.Builder
	c.report.WriteText(&got)
	t.Log(got.String())
	for _, b := range breaks {
		if !strings.Contains(got.String(), b.want) {
			t.Errorf("got the report above, want %q in it for the change of %s", b.want, b.file)
		}
	}
}
