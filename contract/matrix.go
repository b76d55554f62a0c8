package contract

import (
	"fmt"
	"os"
	"strings"
)

const (
	holds         = "holds"
	fails         = "FAILS"
	notApplicable = "n/a: "
)

// Results are the outcomes of all scenarios on one implementation. They form one column of [Matrix].
type Results struct {
	// Realization is the implementation's name, from [Runner.Name].
	Realization string
	// Version is the version that was tested, from [Runner.Version].
	Version  string
	outcomes map[string]string // by the scenario's name
}

// String returns the text form that ParseResults reads: the implementation, its version, and a
// line for each scenario.
func (r Results) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "realization | %s\nversion | %s\n", r.Realization, r.Version)
	for _, sc := range Scenarios() {
		if outcome := r.outcomes[sc.Name]; outcome != "" {
			fmt.Fprintf(&b, "%s | %s\n", sc.Name, outcome)
		}
	}
	return b.String()
}

// ParseResults parses the output of [Results.String]. It returns an error that names the first malformed line.
func ParseResults(text string) (Results, error) {
	r := Results{outcomes: map[string]string{}}
	for i, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		key, value, found := strings.Cut(line, " | ")
		switch {
		case !found:
			return r, fmt.Errorf("contract: line %d of the results, %q, has no ' | '", i+1, line)
		case key == "realization":
			r.Realization = value
		case key == "version":
			r.Version = value
		default:
			r.outcomes[key] = value
		}
	}
	return r, nil
}

// Compare compares the results with those in a file, ignoring the version. If update is set, it
// writes the file instead. The error names the first differing line, or why the file can't be
// read or written.
func (r Results) Compare(file string, update bool) error {
	if update {
		return os.WriteFile(file, []byte(r.String()), 0o644)
	}
	committed, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	was := strings.Split(string(committed), "\n")
	is := strings.Split(r.String(), "\n")
	for i := range max(len(was), len(is)) {
		if i < min(len(was), len(is)) && strings.HasPrefix(was[i], "version | ") && strings.HasPrefix(is[i], "version | ") {
			continue
		}
		if i >= len(was) || i >= len(is) || was[i] != is[i] {
			return fmt.Errorf("%s is stale from line %d on: run this test with -update", file, i+1)
		}
	}
	return nil
}

// Matrix formats the results of several implementations as a Markdown table, with a footnote for
// each reason why a scenario is not applicable.
func Matrix(columns ...Results) string {
	var b strings.Builder
	b.WriteString("| scenario |")
	for i := range columns {
		fmt.Fprintf(&b, " %s |", columns[i].Realization)
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(columns)) + "\n| *version* |")
	for i := range columns {
		fmt.Fprintf(&b, " %s |", columns[i].Version)
	}
	b.WriteString("\n")
	var notes []string
	group := ""
	for _, sc := range Scenarios() {
		if sc.Group != group {
			group = sc.Group
			fmt.Fprintf(&b, "| **%s** |%s\n", group, strings.Repeat(" |", len(columns)))
		}
		fmt.Fprintf(&b, "| %s |", sc.Name)
		for i := range columns {
			b.WriteString(" " + columns[i].cell(sc.Name, &notes) + " |")
		}
		b.WriteString("\n")
	}
	b.WriteString("\n")
	for i, note := range notes {
		fmt.Fprintf(&b, "%d. %s\n", i+1, note)
	}
	return b.String()
}

// cell returns the text of a scenario's cell in this column. If the scenario is not applicable, it adds the reason to
// the footnotes.
func (r *Results) cell(name string, notes *[]string) string {
	reason, missing := strings.CutPrefix(r.outcomes[name], notApplicable)
	switch {
	case r.outcomes[name] == "":
		return "not run"
	case !missing:
		return r.outcomes[name]
	}
	note := r.Realization + ": " + reason
	for i, known := range *notes {
		if known == note {
			return fmt.Sprintf("n/a (%d)", i+1)
		}
	}
	*notes = append(*notes, note)
	return fmt.Sprintf("n/a (%d)", len(*notes))
}
