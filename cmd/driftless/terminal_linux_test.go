package main

import (
	"bufio"
	"os"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

func TestOnlyAPipeGetsTheControlCharactersOfAValue(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	const value = "ü\x1b]52;c;aGk=\a"
	u.mustRun("kv put a " + value)
	for line, want := range map[string]string{
		"kv get a":                   `ü\x1b]52;c;aGk=\a`,
		"kv list":                    `ü\x1b]52;c;aGk=\a`,
		"cluster backup -":           "not written to a terminal",
		"explain --cluster --save -": "not written to a terminal",
	} {
		c := u.command(strings.Fields(line)...)
		window := u.attachTerminal(c)
		c.Stdout = c.Stdin.(*os.File)
		c.Stderr = c.Stdout
		c.Env = append(c.Env, "TERM=dumb") // There is no progress line then.
		_ = c.Run()                        // The output shows whether it has failed.
		if got, err := bufio.NewReader(window).ReadString('\n'); !strings.Contains(got, want) {
			t.Errorf("%s: got %q and %v, want %q", line, got, err, want)
		}
	}
	u.expect("kv get a", cli.ExitOK, value)
	u.expect("cluster backup -", cli.ExitOK, value)
}
