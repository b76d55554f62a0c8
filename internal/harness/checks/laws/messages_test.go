package laws

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	firstCell = regexp.MustCompile(`(?m)^\|[^|\n]*`)
	// notShipped matches the code that may quote a message in order to expect it.
	notShipped = regexp.MustCompile(`_test\.go$|^(tools|sim|contract|internal/(checks|harness))/|` +
		`^embedded/(boards|emulator|lockstep)/`)
	// notInMessages matches comments, and the plus sign between two parts of a string.
	notInMessages = regexp.MustCompile(`(?m)(^|\s)// .*|"\s*\+\s*"`)
)

// An operator searches the page for the message on the screen. In a message, "…" stands for a verb of package fmt.
func TestEachMessageThatTheTroubleshootingPageQuotesIsInTheProduct(t *testing.T) {
	var product strings.Builder
	walkFiles(t, func(name string, nested bool) {
		if !nested && path.Ext(name) == ".go" && !notShipped.MatchString(name) {
			product.WriteString(strings.ReplaceAll(notInMessages.ReplaceAllString(readFile(t, name), ""), `\"`, `"`))
		}
	})
	const page = "docs/recover/which-failure.md"
	messages := inlineCode.FindAllString(strings.Join(firstCell.FindAllString(readFile(t, page), -1), "\n"), -1)
	if len(messages) == 0 {
		t.Fatalf("got no message in %s, want some", page)
	}
	for _, message := range messages {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.Trim(message, "`")), "…", `%\w`)
		if !regexp.MustCompile(pattern).MatchString(product.String()) {
			t.Errorf("%s: got the message %s, which no code says, want its present words", page, message)
		}
	}
}
