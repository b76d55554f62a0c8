package manualcode

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

const root = "../../../.."

func TestTheCodeThatUsersCopyCompiles(t *testing.T) {
	got, err := Check(t.Context(), os.DirFS(root), root)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d blocks, %d inline names, %d files of examples", got.Blocks, got.Names, got.ExampleFiles)
	if len(got.Problems) > 0 {
		t.Errorf("got these problems, want none (context.txt declares what a page leaves out):\n%s", strings.Join(got.Problems, "\n"))
	}
}

func TestWrongCodeIsFoundInEveryForm(t *testing.T) {
	slow.Test(t)
	block := func(code string) string { return "# Title\n\n```go\n" + code + "\n```\n" }
	const pico = `package main; import "` + module + `/embedded/drivers/pico"; var _ = pico.Gone`
	cases := map[string]struct{ text, want string }{
		"README.md":                          {block("package main\n\nvar _ int = \"\""), ":6:13: cannot use"},
		"docs/bad_declarations.md":           {block("var _ = server.Gone"), ":4:16: undefined: server.Gone"},
		"docs/bad_statements.md":             {block("…\nx := client.New()"), ":5:17: not enough arguments"},
		"docs/bad_syntax.md":                 {block("if {"), ":4:4: missing condition"},
		"docs/bad_adapter.md":                {block("hashicorp.New(1)"), ":4:15: cannot use 1"},
		"docs/bad_board.md":                  {block("pico.SetLED(1)"), ":4:13: cannot use 1"},
		"docs/bad_internal.md":               {block(`import _ "` + module + `/internal/units"`), ": users can't import"},
		"docs/bad_name.md":                   {"`server.New` and `*server.Gone`", ": undefined: server.Gone"},
		"docs/bad_member.md":                 {"`Status.Identity.Gone`", ": undefined: Status.Identity.Gone"},
		"docs/bad_package.md":                {"`gone.New()`", ": undefined: gone.New"},
		"examples/board/main.go":             {"//go:build tinygo\n\n" + pico, ":3:96: undefined: pico.Gone"},
		"server/example_test.go":             {"package server_test; var _ = gone", ":1:30: undefined: gone"},
		"docs/embed/testing-your-machine.md": {block("Gone: 1,"), ":4:1: unknown field Gone"},
	}
	source := fstest.MapFS{}
	for name, c := range cases {
		source[name] = &fstest.MapFile{Data: []byte(c.text)}
	}
	report, err := Check(t.Context(), source, root)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join(report.Problems, "\n")
	for name, c := range cases {
		if !strings.Contains(got, name+c.want) {
			t.Errorf("got\n%s\nwant %q in it", got, name+c.want)
		}
	}
}
