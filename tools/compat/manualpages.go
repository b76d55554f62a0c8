package main

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// A manual holds the command lines and the configuration file from a release's documentation.
type manual struct {
	lines    []manualLine // the command lines, without duplicates
	settings string       // the longest configuration file that the pages show, since the others are excerpts
}

// A manualLine is one command, without pipes, redirections or quotes.
type manualLine struct{ page, text string }

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")
	// inlineCommand matches a command in backquotes within a sentence. Such a command may omit the word driftless.
	inlineCommand = regexp.MustCompile("`((?:driftless|k|kubectl|helm|curl|kv|cluster|context|config)\\s[^`]+)`")
	settingsFile  = regexp.MustCompile(`^ *# \S*driftless\.yaml\n`)
	// promptedCommand matches a command after a $ prompt, in a code block that also shows the command's output.
	promptedCommand = regexp.MustCompile(`(?m)^ *\$ ((?:.*[\\|]\n)*.*)`)

	shellComment   = regexp.MustCompile(`(?m)(^|\s)#.*`)
	shellSeparator = regexp.MustCompile(`\n|\s(&&|\|\|?)\s`)
	// shellSyntax matches quotes, redirections, and the & of a command in the background.
	shellSyntax = regexp.MustCompile(`['"]|\s[<>] ?\S+|\s&\s*$`)
	// programName matches the ways in which the manual starts driftless. The manual defines k as a shorthand for
	// kubectl exec.
	programName = regexp.MustCompile(`^(sudo (-u \S+ )?driftless|go run \./cmd/driftless|k|kubectl exec .* -- /driftless) `)
	withoutName = regexp.MustCompile(`^(kv|cluster|context|config) `)
)

// readManual reads the README and the pages in docs and its folders.
func readManual(source fs.FS) (*manual, error) {
	pages := []string{"README.md"}
	err := fs.WalkDir(source, "docs", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".md") {
			pages = append(pages, name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	m := &manual{}
	for _, page := range pages {
		text, err := fs.ReadFile(source, page)
		if err != nil {
			return nil, err
		}
		for _, block := range codeBlock.FindAllStringSubmatch(string(text), -1) {
			switch {
			case block[1] == "sh":
				m.addScript(page, block[2])
			case block[1] == "console":
				for _, typed := range promptedCommand.FindAllStringSubmatch(block[2], -1) {
					m.addScript(page, typed[1])
				}
			case settingsFile.MatchString(block[2]) && len(block[2]) > len(m.settings):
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
