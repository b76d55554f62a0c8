package clusterview

import (
	"fmt"
	"slices"
	"strings"
)

// A Finding is something wrong with a cluster, and its remedy.
type Finding struct {
	// Kind is one of the constants below, or the name of the problem that the finding restates.
	Kind    string   `json:"-"`
	Level   Level    `json:"level"`
	Text    string   `json:"text"`
	Servers []uint32 `json:"servers,omitempty"`
	// Advice is all of the advice in one line. If there are Steps, it repeats them.
	Advice string `json:"advice"`
	// Steps are to be tried in their order. The least destructive step comes first.
	Steps []string `json:"steps,omitempty"`
	// Command belongs to the last step. It holds no text that a server has sent.
	Command string `json:"command"`
	// Details are the problems that servers list because of the same cause.
	Details []string `json:"details,omitempty"`

	// If this finding restates a problem that servers list themselves, statedFor holds the servers whose problem it covers.
	statedFor []uint32
}

// The kinds of the findings that no server lists as a problem. A finding about servers in one [State] has that state as its
// kind.
const (
	NotAMember        = "not-a-member"
	NoMemberAnswers   = "no-member-answers"
	NoLeader          = "no-leader"
	NoMajority        = "no-majority"
	MajorityEmptied   = "majority-emptied"
	UnfinishedRestore = "unfinished-restore"
	RestartLoop       = "restart-loop"
	EmptyDirectory    = "empty-directory"
	FormerDirectory   = "former-directory"
	AddressTaken      = "address-taken"
	UnfinishedJoin    = "unfinished-join"
	SilentAddress     = "silent-address"
	OtherCluster      = "other-cluster"
	FormerMember      = "former-member"
	StrayServer       = "stray-server"
	NeedsSnapshot     = "needs-snapshot"
	MissingVote       = "missing-vote"
	UnequalSetting    = "unequal-setting"
)

// advise sets the steps of a finding, and the command of the last step.
func (f Finding) advise(command string, steps ...string) Finding {
	f.Advice, f.Command = strings.Join(steps, " "), command
	if len(steps) > 1 {
		f.Steps = steps
	}
	return f
}

// Line returns all of a finding as one line. A command always ends the line, so that a reader can copy the command.
func (f Finding) Line() string {
	details := strings.Join(f.Details, " ")
	parts := []string{f.Text, f.Advice, details}
	if f.Command != "" {
		parts = []string{f.Text, details, f.Advice, f.Command}
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}

// Paragraph returns all of a finding for a terminal, with a line for each detail and each step.
func (f Finding) Paragraph() string {
	if len(f.Steps) == 0 && len(f.Details) == 0 {
		return f.Line()
	}
	lines := append([]string{f.Text}, f.Details...)
	for i, step := range f.Steps {
		lines = append(lines, fmt.Sprintf("%d. %s", i+1, step))
	}
	if len(f.Steps) == 0 && f.Advice != "" {
		lines = append(lines, f.Advice)
	}
	if f.Command != "" {
		lines = append(lines, "   "+f.Command)
	}
	return strings.Join(lines, "\n  ")
}

// mountStep comes before any step that gives up a server's data. A server keeps using the directory that it has opened,
// so mounting the volume alone changes nothing.
const mountStep = "Check that the volume is mounted, and restart the server after you mount it."
