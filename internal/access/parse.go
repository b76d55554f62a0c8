package access

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

// Parse reads a rule from each line, as docs/operate/access.md describes it. An error names the line.
func Parse(text string) (*Rules, error) {
	var list []rule
	number := 0
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)) {
		number++
		// Concatenated files have a byte order mark in the middle.
		words, err := wordsOf(strings.TrimPrefix(line, "\ufeff"))
		if err == nil && len(words) > 0 {
			var one rule
			one, err = ruleOf(words)
			list = append(list, one)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return rulesOf(list), nil
}

// wordsMax is one more than the number of words in a rule, which is enough to detect a line with too many.
const wordsMax = 4

var errEncoding = errors.New("the text is not UTF-8: save the whole file in that encoding")

// wordsOf returns the words before any comment.
func wordsOf(line string) (words []string, _ error) {
	if strings.Contains(line, "\x00") {
		return nil, errEncoding
	}
	for line = strings.TrimSpace(line); line != "" && line[0] != '#' && len(words) < wordsMax; {
		cut := cutPlain
		if line[0] == '"' {
			cut = cutQuoted
		}
		word, rest, err := cut(line)
		if !utf8.ValidString(line[:len(line)-len(rest)]) || !utf8.ValidString(word) {
			err = errEncoding
		}
		if err != nil {
			return nil, err
		}
		words, line = append(words, word), strings.TrimSpace(rest)
	}
	return words, nil
}

func cutQuoted(line string) (word, rest string, _ error) {
	quoted, err := strconv.QuotedPrefix(line)
	if err != nil {
		return "", "", errors.New(`a quote is not closed, or holds a backslash that is not written as \\`)
	}
	rest = line[len(quoted):]
	if rest != "" && strings.IndexFunc(rest, unicode.IsSpace) != 0 {
		return "", "", errors.New("a space must follow the closing quote")
	}
	word, err = strconv.Unquote(quoted)
	return word, rest, err
}

// cutPlain splits an unquoted word off a line. It refuses characters, such as wildcards, that would make a rule
// silently match nothing.
func cutPlain(line string) (word, rest string, err error) {
	if end := strings.IndexFunc(line, unicode.IsSpace); end >= 0 {
		line, rest = line[:end], line[end:]
	}
	switch {
	case strings.Contains(line, "*"):
		err = errors.New(`there are no wildcards: leave the * out, write "" for all keys, or quote the word if you mean it`)
	case strings.ContainsAny(line, "\"'`“”„‘’"):
		err = errors.New(`only straight double quotes are understood, around a whole word`)
	case strings.ContainsAny(line, ",;"):
		err = errors.New("there are no lists: write a line for each name and prefix, or quote the word if you mean it")
	case strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }):
		err = errors.New("there is an invisible character: type the line again")
	}
	return line, rest, err
}

func ruleOf(words []string) (rule, error) {
	const example = "as in: shop write shop/"
	if len(words) < 2 || !slices.Contains(rightNames[:], words[1]) {
		return rule{}, errors.New("the second word must be read, write, query or apply, " + example)
	}
	one := rule{words[0], Right(slices.Index(rightNames[:], words[1])), strings.Join(words[2:], "")}
	switch {
	case one.name == "" || strings.HasSuffix(one.name, ":"):
		return one, errors.New("the first word must be the name in a certificate, without a colon, " + example)
	case !one.right.HasPrefix() && len(words) > 2:
		return one, fmt.Errorf("%v is for a custom state machine, and takes no prefix", one.right)
	case one.right.HasPrefix() && len(words) == 2:
		return one, fmt.Errorf(`%v needs a prefix, or "" for all keys`, one.right)
	case len(words) == wordsMax:
		return one, errors.New("an access rule has one prefix: write a line for each, and quote one that has spaces")
	case len(one.prefix) > kv.KeyBytesMax:
		return one, fmt.Errorf("the prefix is longer than the %d bytes of the longest key", kv.KeyBytesMax)
	}
	return one, nil
}
