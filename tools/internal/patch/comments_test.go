package patch_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/tools/internal/patch"
)

// diff removes a check together with its comment, and changes the line after the next comment.
const diff = `--- a/file.go
+++ b/file.go
@@ -1,6 +1,4 @@
 begin("//") // It begins.
-// This check prevents the bug.
-check()

 // The end is near.
-end(1)
+end(2)`

func patched(t *testing.T, text string) (string, error) {
	t.Helper()
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "file.go"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := patch.Parse(strings.Split(diff, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	files, err := p.Apply(root)
	return string(files["file.go"]), err
}

func TestADiffChangesTheSameCodeAfterItsCommentsWereReworded(t *testing.T) {
	for text, want := range map[string]string{
		"begin(\"//\")\ncheck()\nend(1)\n": "begin(\"//\")\nend(2)\n",
		"// A title.\nbegin(\"//\")   // Other words.\n// Two lines\n// of reasons.\ncheck()\n\n// One.\n// Two.\nend(1) // Three.\n": "" +
			"// A title.\nbegin(\"//\")   // Other words.\n\n// One.\n// Two.\nend(2)\n",
	} {
		if got, err := patched(t, text); got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}

func TestADiffIsRefusedAfterItsCodeHasChanged(t *testing.T) {
	for _, text := range []string{
		"begin(\"// another string\")\ncheck()\nend(1)\n",
		"begin(\"//\")\n// check()\nend(1)\n",
		"begin(\"//\")\ncheck()\nmore()\nend(1)\n",
	} {
		if got, err := patched(t, text); err == nil {
			t.Errorf("got %q from %q, want an error", got, text)
		}
	}
}
