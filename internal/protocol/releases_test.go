package protocol

import (
	"os"
	"strings"
	"testing"
)

func TestThePreviousReleaseIsTheOneThatUpgradesAreTestedFrom(t *testing.T) {
	const list = "../../tools/compat/released.txt"
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	if words := strings.Fields(string(text)); words[len(words)-2] != PreviousRelease {
		t.Errorf("got %s in %s, want %s", words[len(words)-2], list, PreviousRelease)
	}
}
