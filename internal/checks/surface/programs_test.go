//go:build slow

package surface

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestProgramsOfEarlierReleasesStillWork(t *testing.T) {
	compile(t) // or what has been changed since is not noticed
	releases, err := filepath.Glob("testdata/*")
	if err != nil || len(releases) == 0 {
		t.Fatal("there are no programs", err)
	}
	for _, release := range releases {
		command := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "./"+filepath.ToSlash(release)+"/...")
		command.Env = append(os.Environ(), "DRIFTLESS_SEEDS=1-5") // simulations are short
		if out, err := command.CombinedOutput(); err != nil {
			out = regexp.MustCompile(`(?m)^ok .*\n`).ReplaceAll(out, nil)
			t.Errorf("programs that were written for release %s no longer work (%v). They stay as they are: "+
				"change what they use until they do.\n%s", filepath.Base(release), err, out)
		}
	}
}

func TestTheBoardOfAnEarlierReleaseStillCompiles(t *testing.T) {
	for _, mistake := range compile(t).check(t, "main", "testdata/0.6.0/examples/board.go.txt").mistakes {
		if !strings.Contains(mistake, "arm.") && !strings.Contains(mistake, "volatile.") { // TinyGo has these packages
			t.Error(mistake)
		}
	}
}
