package locked

import (
	"strings"
	"testing"
)

func TestOnlyItsOwnFlagPutsTimeoutInTheForeground(t *testing.T) {
	for line, want := range map[string]bool{
		"timeout --foreground 600 job":         true,
		"timeout -k 5 -s INT -vf 600 job":      true,
		"timeout --signal=INT -f 600 job":      true,
		"timeout 600 ./backup.sh --full":       false,
		"timeout -k 5 600 Rscript --file=job":  false,
		"timeout --signal INT 600 ./job.sh -f": false,
	} {
		if got := foregroundFlag.MatchString(strings.ReplaceAll(line, " ", "\x00")); got != want {
			t.Errorf("%s: got %t, want %t", line, got, want)
		}
	}
}
