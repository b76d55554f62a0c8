package laws

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// retiredWords maps words that need a glossary, with a bar between variants, to the plain way to say it.
var retiredWords = map[string]string{
	"whoever|whom|somebody|nobody|everybody|anybody|he|him|his": "the actor: server, client, caller, operator",

	"ailing":              "unhealthy",
	"atlas":               "damage limits",
	"canvass":             "request votes",
	"chore|errand":        "task, request",
	"deafness|deafnesses": "one-way cut",
	"desk|workshop":       "workspace, builder",
	"diary":               "log",
	"farewell":            "removal",
	"forsaken":            "without a leader",
	"gist":                "kind",
	"goes on":             "continues",
	"grave":               "wiped member",
	"heir":                "transfer target",
	"in words|with words": "with an error",
	"is told":             "is notified, is reported",
	"laboratory":          "test cluster",
	"lull":                "idle period",
	"mend|mended":         "repair",
	"narrator":            "describer",
	"passage":             "traced command",
	"patience":            "timeout",
	"realization":         "implementation",
	"scout":               "leader search",
	"swizzle":             "staggered stall",
	"unsealed":            "without an end marker",
	"upheaval":            "churn",
}

// promisedTexts are released names and messages, which keep their words.
var promisedTexts = regexp.MustCompile(strings.Join([]string{
	`\b(Patience|Realization)\b|spec\.Nobody`,                                             // exported names
	`(?i:"(deafnesses|swizzles|lulls|BeyondAtlas)")|\bSwizzles\b`,                         // the simulator's options and counters
	`\{Group: ".*", Name: "[^"]*"|"realization( \||")`,                                    // the contract's scenarios and results
	`"somebody else is to lead, who can write", "heir"`,                                   // a log event
	`"mended headers"|"header mended from its copy"|"core goes on without those outside"`, // keys of reports
}, "|"))

// wordsOf returns the words of sentences and names in lower case, each between spaces.
func wordsOf(line string) string {
	words, previous := []rune{' '}, ' '
	for _, r := range line {
		if !unicode.IsLetter(r) {
			r = ' '
		} else if unicode.IsUpper(r) && unicode.IsLower(previous) {
			words = append(words, ' ')
		}
		words, previous = append(words, unicode.ToLower(r)), r
	}
	return string(words) + " "
}

func wordViolations(name, text string) (found []string) {
	if path.Dir(name) == "spec" {
		text = strings.ReplaceAll(text, "Nobody", "") // its own exported name
	}
	words := wordsOf(promisedTexts.ReplaceAllString(text, ""))
	for variants, plain := range retiredWords {
		for word := range strings.SplitSeq(variants, "|") {
			if strings.Contains(words, " "+word+" ") || strings.Contains(words, " "+word+"s ") {
				found = append(found, fmt.Sprintf("%s: instead of %q, say %s", name, word, plain))
			}
		}
	}
	return found
}

func TestRetiredWordsDoNotComeBack(t *testing.T) {
	walkFiles(t, func(name string, _ bool) {
		if slices.Contains([]string{".go", ".js", ".proto"}, path.Ext(name)) && name != "internal/laws/words_test.go" &&
			path.Base(name) != "deprecated.go" && !strings.Contains(name, "node_modules/") {
			for _, violation := range wordViolations(name, readFile(t, name)) {
				t.Error(violation)
			}
		}
	})
}

func TestRetiredWordsAreFoundInSentencesAndNames(t *testing.T) {
	expectViolations(t, wordViolations("a.go", "// Nobody leads."), `"nobody"`)
	expectViolations(t, wordViolations("a.go", "var openErrands int"), `"errand"`)
	expectViolations(t, wordViolations("a.go", "func TestAClusterGoesOn()"), `"goes on"`)
	expectViolations(t, wordViolations("a.go", "// Their failing history recommends http.NoBody."))
}
