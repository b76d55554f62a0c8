package server

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestRecoveryWarnsOfALogFileThatWasCutBetweenTwoBatches(t *testing.T) {
	const cut = 64 << 10 // The fourth batch of entries ends there.
	for name, c := range map[string]struct {
		letters  string
		segments []string
		warns    bool
	}{
		"entries are lost":           {"abcde", []string{firstSegmentName}, true},
		"only unused space is lost":  {"ab", []string{firstSegmentName}, false},
		"all segments are that size": {"abcd", []string{firstSegmentName, "log-0000000000000002"}, false},
	} {
		b := buildStore(t, membersOf("vvv"))
		for _, letter := range c.letters {
			b.letters(string(letter))
		}
		b.close()
		for _, segment := range c.segments {
			content, err := b.files.read(filepath.Join(b.path, segment))
			mustSucceed(t, err)
			b.file(segment, content[:cut])
		}
		found, _, err := b.readForRecovery()
		if err != nil || strings.Contains(fmt.Sprint(found.Warning), "may have lost its end") != c.warns {
			t.Errorf("%s: got %+v and %v, want a warning: %t", name, found, err, c.warns)
		}
	}
}
