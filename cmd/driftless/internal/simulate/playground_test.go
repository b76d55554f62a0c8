package simulate

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/viewer"
)

// aPlayground has a simulator that was not built.
func aPlayground() *playground {
	return newPlayground(map[string]func() ([]byte, error){plainSimulator: func() ([]byte, error) { return []byte("built"), nil }})
}

func TestThePlaygroundServesWhateverItsPageAsksFor(t *testing.T) {
	server := httptest.NewServer(aPlayground())
	defer server.Close()
	for name, kind := range map[string]string{"": "text/html", "play.js": "text/javascript", "model.js": "text/javascript", "play.css": "text/css", plainSimulator: "application/gzip"} {
		response, err := http.Get(server.URL + "/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if err := response.Body.Close(); err != nil {
			t.Fatal(err)
		}
		if found := response.Header.Get("Content-Type"); response.StatusCode != http.StatusOK || !strings.HasPrefix(found, kind) {
			t.Errorf("%q is answered with %s, as %q", name, response.Status, found)
		}
	}
	response, err := http.Get(server.URL + "/../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if err := response.Body.Close(); err != nil || response.StatusCode != http.StatusNotFound {
		t.Errorf("what is not there is answered with %s, %v", response.Status, err)
	}
}

func TestThePlaygroundOffersTheBugsThatItCanBuild(t *testing.T) {
	made, err := simulators(t.Context(), cli.Streams{Err: os.Stderr}, false)
	if err != nil {
		t.Fatal(err)
	}
	var list []viewer.Simulator
	if err := json.Unmarshal(newPlayground(made).files["simulators.json"], &list); err != nil {
		t.Fatal(err)
	}
	if len(list) != 1+len(playgroundBugs) {
		t.Errorf("it offers %d simulators", len(list))
	}
	for _, s := range list[1:] {
		if _, err := os.Stat(filepath.Join("..", "..", "..", "..", "tools", "bugs", "corpus", s.Name+".diff")); err != nil {
			t.Error(err)
		}
	}
}

func TestAProgramWithoutSimulatorAndSourceNamesTheWayOut(t *testing.T) {
	for _, file := range []string{"github.com/driftless-raft/driftless/cmd/driftless/playgroundbuild.go", "/nowhere/cmd/driftless/playgroundbuild.go"} {
		if root, err := sourceOf(file); err == nil || !strings.Contains(err.Error(), "released") {
			t.Errorf("%s: %q, %v", file, root, err)
		}
	}
}

func TestSourceFromTheModuleCacheCanBeBuiltWithABug(t *testing.T) {
	home, usual := t.TempDir(), os.Environ() // the go command writes to its home after it has exited
	for _, variable := range []string{"HOME", "XDG_CACHE_HOME", "LocalAppData", "GOMODCACHE"} {
		t.Setenv(variable, filepath.Join(home, variable))
	}
	root := filepath.Join(home, "GOMODCACHE", "example.com", "driftless@v0.7.0")
	clitest.WriteText(t, filepath.Join(root, "go.mod"), "module example.com/driftless\n")
	clitest.WriteText(t, filepath.Join(root, "a.go"), "package sound\n")
	clitest.WriteText(t, filepath.Join(home, "bug.go"), "package buggy\n")
	source, err := outsideModuleCache(root)
	if err != nil {
		t.Fatal(err)
	}
	clitest.WriteText(t, filepath.Join(home, "overlay"), fmt.Sprintf(`{"Replace": {%q: %q}}`, filepath.Join(source, "a.go"), filepath.Join(home, "bug.go")))
	list := exec.Command("go", "list", "-overlay", filepath.Join(home, "overlay"), "-f", "{{.Name}}")
	list.Dir, list.Env = source, append(usual, "GOMODCACHE="+os.Getenv("GOMODCACHE"))
	if out, err := list.CombinedOutput(); err != nil || string(out) != "buggy\n" {
		t.Errorf("%v: %s", err, out)
	}
}
