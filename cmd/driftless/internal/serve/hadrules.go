package serve

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
)

// Servers compare their access rules with each other, which shows nothing if all of them lose the setting, as they do
// when they share a configuration file. So a data directory remembers that it has had rules.

// noRules is the value of the setting "access" with which an operator states that there are no access rules.
const noRules = "none"

// rulesFile returns the path of the access rules, or "" if there are none.
func (s *Settings) rulesFile() string {
	if s.Access == noRules {
		return ""
	}
	return s.Access
}

func (s *Settings) dataDirectory() *datadir.Directory {
	return datadir.At(environment.Environment{}, s.Directory)
}

// checkRulesKept returns an error if the directory has had access rules, and the settings say nothing about them. It
// also returns an error if it may not look, because a check by the wrong user would otherwise pass.
func (s *Settings) checkRulesKept() error {
	if s.Access != "" {
		return nil
	}
	switch _, err := s.dataDirectory().Stat(datadir.HadRules); {
	case err == nil:
		return fmt.Errorf("the data in %s has been protected by access rules, but access is not set: set it to the file "+
			"of rules again, or to none to let every client use all keys", s.Directory)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("the data directory can't be read: %w; run this command as the user who owns it", err)
	}
	return nil
}

// rememberRules records whether the server has access rules. The server must hold the directory's lock. A failure is
// ignored, because the server itself reports a failing disk, and the next start tries again.
func (s *Settings) rememberRules() {
	directory := s.dataDirectory()
	switch _, err := directory.Stat(datadir.HadRules); {
	case err == nil && s.Access == noRules:
		_ = directory.Remove(datadir.HadRules)
	case err != nil && s.rulesFile() != "":
		_ = directory.Write(datadir.HadRules, nil)
	}
}
