package main

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// A manual is what the pages of a release tell users to type.
type manual struct {
	lines    []manualLine // each only once
	settings string       // the settings file that the pages show
}

// A manualLine is one command, without pipes, redirections or quotes.
type manualLine struct{ page, text string }

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")
	// inlineCommand is a command within a sentence. Some leave out the program's name.
	inlineCommand = regexp.MustCompile("`((?:driftless|k|kubectl|helm|curl|kv|cluster|context|config)\\s[^`]+)`")
	settingsFile  = regexp.MustCompile(`^# \S*driftless\.yaml\n`)

	shellComment   = regexp.MustCompile(`(?m)(^|\s)#.*`)
	shellSeparator = regexp.MustCompile(`\n|\s(&&|\|)\s`)
	// shellSyntax matches quotes, redirections, and the & of a command in the background.
	shellSyntax = regexp.MustCompile(`['"]|\s[<>] ?\S+|\s&\s*$`)
	// programName matches the ways in which pages start the program. They define k as kubectl exec.
	programName = regexp.MustCompile(`^(sudo (-u \S+ )?driftless|go run \./cmd/driftless|k|kubectl exec .* -- /driftless) `)
	withoutName = regexp.MustCompile(`^(kv|cluster|context|config) `)
)

// readManual reads the README and the pages in docs.
func readManual(source fs.FS) (*manual, error) {
	pages, err := fs.Glob(source, "docs/*.md")
	if err != nil {
		return nil, err
	}
	m := &manual{}
	for _, page := range append([]string{"README.md"}, pages...) {
		text, err := fs.ReadFile(source, page)
		if err != nil {
			return nil, err
		}
		for _, block := range codeBlock.FindAllStringSubmatch(string(text), -1) {
			if block[1] == "sh" {
				m.addScript(page, block[2])
			} else if settingsFile.MatchString(block[2]) {
				m.settings = block[2]
			}
		}
		for _, span := range inlineCommand.FindAllStringSubmatch(codeBlock.ReplaceAllString(string(text), ""), -1) {
			m.addScript(page, strings.ReplaceAll(span[1], "\n", " "))
		}
	}
	return m, nil
}

func (m *manual) addScript(page, script string) {
	script = strings.ReplaceAll(shellComment.ReplaceAllString(script, ""), "\\\n", " ")
	for _, text := range shellSeparator.Split(script, -1) {
		text = strings.Join(strings.Fields(shellSyntax.ReplaceAllString(text, "")), " ")
		text = withoutName.ReplaceAllString(programName.ReplaceAllString(text, "driftless "), "driftless $0")
		if text != "" && !slices.ContainsFunc(m.lines, func(known manualLine) bool { return known.text == text }) {
			m.lines = append(m.lines, manualLine{page, text})
		}
	}
}
