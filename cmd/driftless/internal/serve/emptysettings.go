package serve

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

// An empty value is what an unset variable leaves in a template or a script. It must not turn a protection off.

// protectiveSettings protect the data only while they have a value.
var protectiveSettings = []string{
	"ca", "certificate", "peer-ca", "peer-certificate", "peer-name", "operators", "access", "backup-to",
}

func isBlank(value string) bool { return strings.TrimSpace(value) == "" }

// checkNotBlank returns an error for an empty value of a protective setting.
func checkNotBlank(setting, value string) error {
	switch {
	case !isBlank(value) || !slices.Contains(protectiveSettings, setting):
		return nil
	case setting == "access":
		return fmt.Errorf("it is empty: name the file of access rules, or write %s to let every client use all keys", noRules)
	}
	return fmt.Errorf("it is empty, which would turn a protection off: give it a value, or omit %s if you mean that", setting)
}

// overrideOf returns the flag or else the variable that is given for a setting, and its value. The source is empty if
// neither is given.
func overrideOf(ctx *kong.Context, flag *kong.Flag) (source, value string) {
	switch given := cli.GivenFlag(ctx, flag.Name).(type) {
	case nil:
	case []string:
		return "--" + flag.Name, strings.Join(given, "")
	default:
		return "--" + flag.Name, fmt.Sprint(given)
	}
	if value, isSet := os.LookupEnv(variableOf(flag)); isSet {
		return variableOf(flag), value
	}
	return "", ""
}

// BeforeApply is called by kong. It refuses empty flags and variables, which later look like missing ones.
func (*Settings) BeforeApply(ctx *kong.Context) error {
	for _, flag := range ctx.Selected().Flags {
		source, value := overrideOf(ctx, flag)
		if err := checkNotBlank(flag.Name, value); source != "" && err != nil {
			return fmt.Errorf("%s: %w", source, err)
		}
	}
	return nil
}
