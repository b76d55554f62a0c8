package seeded

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestTheCompilerSeesTheChangedFiles(t *testing.T) {
	slow.Test(t)
	b := &Builder{Root: t.TempDir()}
	if err := os.CopyFS(b.Root, fstest.MapFS{
		"go.mod": {Data: []byte("module m")},
		"a.go":   {Data: []byte("package m; const a = b")},
		"b.go":   {Data: []byte("package m; const b = 1")},
	}); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, file string
		content    []byte
		want       string
	}{
		{name: "changed", file: "b.go", content: []byte("package m; const b = c"), want: "undefined: c"},
		{name: "removed", file: "b.go", want: "undefined: b"},
		{name: "added", file: "c.go", content: []byte("package m; const b = 2"), want: "b redeclared"},
		{name: "harmless, after the others", file: "c.go", content: []byte("package m"), want: "<nil>"},
	} {
		overlay, err := Store(t.TempDir(), map[string][]byte{test.file: test.content})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(b.GoWith(t.Context(), overlay, "build", ".")); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q in it", test.name, got, test.want)
		}
	}
}
