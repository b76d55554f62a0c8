package laws

import (
	"fmt"
	"go/scanner"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const messagesPage = "docs/recover/which-failure.md"

var (
	firstCell = regexp.MustCompile(`(?m)^\|[^|\n]*`)
	// notShipped matches the code that may quote a message in order to expect it.
	notShipped = regexp.MustCompile(`_test\.go$|^(tools|sim|contract|service/faults|internal/(checks|harness))/|` +
		`^embedded/(boards|emulator|lockstep)/`)
)

// stringsOf returns the string literals of a Go file. Literals that are joined by a plus sign count as one.
func stringsOf(source string) (texts []string) {
	var tokens scanner.Scanner
	tokens.Init(token.NewFileSet().AddFile("", -1, len(source)), []byte(source), nil, 0)
	continues := false
	for _, kind, literal := tokens.Scan(); kind != token.EOF; _, kind, literal = tokens.Scan() {
		text, err := strconv.Unquote(literal)
		switch {
		case kind != token.STRING || err != nil:
			continues = continues && kind == token.ADD
		case continues:
			texts[len(texts)-1] += text
		default:
			texts, continues = append(texts, text), true
		}
	}
	return texts
}

// messageViolations finds the messages in the first column of a page's tables that are in none of the texts.
// In a message, "…" stands for a verb of package fmt.
func messageViolations(page string, texts []string) (found []string) {
	messages := inlineCode.FindAllString(strings.Join(firstCell.FindAllString(page, -1), "\n"), -1)
	if len(messages) == 0 {
		return []string{"the page lists no message"}
	}
	for _, message := range messages {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.Trim(message, "`")), "…", `%\w`)
		if !slices.ContainsFunc(texts, regexp.MustCompile(pattern).MatchString) {
			found = append(found, fmt.Sprintf("no code says %s: quote its present words", message))
		}
	}
	return found
}

func TestEachMessageOfTheIndexIsInTheProduct(t *testing.T) {
	var texts []string
	walkFiles(t, func(name string, nested bool) {
		if !nested && path.Ext(name) == ".go" && !notShipped.MatchString(name) {
			texts = append(texts, stringsOf(readFile(t, name))...)
		}
	})
	for _, violation := range messageViolations(readFile(t, messagesPage), texts) {
		t.Errorf("%s: %s", messagesPage, violation)
	}
}

func TestAMessageThatNoCodeSaysIsFound(t *testing.T) {
	const row = "| `disk … is full` | Run `df`. |\n"
	for _, c := range []struct {
		name, page, source string
		want               []string
	}{
		{"said", row, `f("the disk %q is full", name)`, nil},
		{"said in two parts", row, "f(\"the disk %q \" +\n\"is full\")", nil},
		{"reworded", row, `f("the disk %q has no space")`, []string{"disk … is full"}},
		{"only in a comment", row, `// "the disk %q is full"`, []string{"disk … is full"}},
		{"in two arguments", row, `f("the disk %q ", "is full")`, []string{"disk … is full"}},
		{"the second of a cell", "| `full`, `gone` | |\n", `f("full")`, []string{"gone"}},
		{"no table", "`full`\n", `f("full")`, []string{"lists no message"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectViolations(t, messageViolations(c.page, stringsOf(c.source)), c.want...)
		})
	}
}
