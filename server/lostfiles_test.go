package server

import (
	"errors"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/problems"
)

func TestAFileIsLostOnlyIfItWasNeededThroughout(t *testing.T) {
	all := fileCounts{segments: 2, snapshots: 1, owners: 1}
	for _, test := range []struct {
		found, before, after fileCounts
		want                 string
	}{
		{all, all, all, ""},
		{fileCounts{1, 1, 1}, all, all, "log-*"},
		{fileCounts{1, 1, 1}, all, fileCounts{1, 1, 1}, ""},
		{fileCounts{2, 0, 1}, all, all, "snapshot-*"},
		{fileCounts{2, 0, 1}, fileCounts{2, 0, 1}, all, ""},
		{fileCounts{2, 1, 0}, all, all, "package"},
	} {
		if got := lacking(test.found, test.before, test.after); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestARemovedSegmentIsAProblemWithinSeconds(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		segments, err := s.files.glob(s.settings.Directory, "log-*")
		s.must(errors.Join(err, s.files.Remove(segments[0])))
		s.leadFor(3*lostFilesInterval+scriptedTimeout, 2, 3)
		isLost := func(p problems.Problem) bool { return p.Kind == problems.LostFile }
		s.Equal("it is on the list", slices.ContainsFunc(s.config.problems.Present(), isLost), true)
	})
}
