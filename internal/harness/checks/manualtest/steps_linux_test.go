package manualtest

import (
	"cmp"
	"regexp"
	"strings"
	"testing"
)

// A step is a command of a page.
type step struct {
	command string
	machine string // its address, or empty for the operator's own
	exits   string // the allowed exit codes, such as "0 or 1"
	output  string
}

var (
	commentOrBlock = regexp.MustCompile("(?ms)<!-- (on|given|exits|not run):? (.*?) -->|^( *)```(\\w*)\n(.*?)^ *```")
	fileComment    = regexp.MustCompile(`^(?://|#) (\S+\.\w+)\n`)
	commandLine    = regexp.MustCompile(`^(.*\\\n)*.*\n?`)
	// varying matches what differs between runs. Its group matches the numbers that must not.
	varying = regexp.MustCompile(`(\d+ of \d+ servers|HTTP \d+|\d+ keys?\b|"\d+")|` +
		`\b([0-9a-f]{16}|\d[\dTZ]*(\.\d+(-dev)?)?|Mon|Tue|Wed|Thu|Fri|Sat|Sun)\b`)
	// padding separates the columns of a table, whose widths vary with their contents.
	padding = regexp.MustCompile(` {2,}`)
)

// stepsOf returns the steps of a page, as the package comment describes them.
func stepsOf(page string) (steps []step) {
	comments := map[string]string{}
	for _, match := range commentOrBlock.FindAllStringSubmatch(page, -1) {
		word, argument, indent, language := match[1], match[2], match[3], match[4]
		switch {
		case word == "given":
			steps = append(steps, step{command: argument, exits: "0"})
		case word != "":
			comments[word] = argument
		case comments["not run"] != "":
			clear(comments)
		default:
			text := strings.ReplaceAll("\n"+match[5], "\n"+indent, "\n")[1:]
			for machine := range strings.SplitSeq(comments["on"], " ") {
				for _, s := range stepsOfBlock(language, text) {
					s.machine, s.exits = machine, cmp.Or(comments["exits"], "0")
					steps = append(steps, s)
				}
			}
			clear(comments)
		}
	}
	return steps
}

func stepsOfBlock(language, text string) (steps []step) {
	switch file := fileComment.FindStringSubmatch(text); {
	case language == "sh":
		steps = []step{{command: text}}
	case language == "console":
		for _, part := range strings.Split("\n"+text, "\n$ ")[1:] {
			command := commandLine.FindString(part)
			steps = append(steps, step{command: command, output: part[len(command):]})
		}
	case file != nil:
		steps = []step{{command: "cat >>" + file[1] + " <<'END'\n" + text + "END"}}
		if language == "yaml" {
			steps = append(steps, step{command: "driftless config check " + file[1]})
		}
	}
	return steps
}

// shows reports whether the output has the lines that a page shows, in their order.
func shows(got, want string) bool {
	steady := func(text string) string {
		return padding.ReplaceAllString(varying.ReplaceAllString(text, "#$1"), "  ")
	}
	pattern := "(?m)"
	for line := range strings.Lines(steady(want)) {
		if line = strings.TrimSpace(line); line != "" {
			pattern += `^\s*` + strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*") + `$(?s:.*)`
		}
	}
	return regexp.MustCompile(pattern).MatchString(steady(strings.ReplaceAll(got, "\r\n", "\n")))
}

func TestOutputMayDifferFromAPageOnlyInWhatVaries(t *testing.T) {
	for _, c := range []struct {
		output, page string
		want         bool
	}{
		{output: "waiting\nstored at revision 12\n", page: "stored at revision 1\n", want: true},
		{output: "valid until tomorrow", page: "valid until …", want: true},
		{output: "not stored at revision 1", page: "stored at revision 1"},
		{output: "2 of 3 servers answer", page: "3 of 3 servers answer"},
		{output: "wrote 0 keys", page: "wrote 2 keys"},
		{output: "Allow: GET\r\n", page: "Allow: GET", want: true},
		{output: "version      up\nv0.12.0-dev  3s", page: "version  up\nv0.11.0  3s", want: true},
		{output: "HTTP 200", page: "HTTP 412"},
		{output: "db2", page: "db1"},
		{output: "b\na\n", page: "a\nb\n"},
	} {
		if got := shows(c.output, c.page); got != c.want {
			t.Errorf("%q for %q: got %v, want %v", c.output, c.page, got, c.want)
		}
	}
}
