// Package version says which Driftless a program contains: the file VERSION is the one place
// where the number of the release is written.
package version

import (
	"cmp"
	_ "embed"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
)

// module is this module's path in build information.
const module = "github.com/driftless-raft/driftless"

//go:embed VERSION
var number string

// archived is the commit if the source comes from an archive, such as those of GitHub: .gitattributes makes git
// substitute the commit here. In a clone and in Go's module cache, the placeholder remains.
const archived = "$Format:%H$"

// A Build identifies the source that a program was built from.
type Build struct {
	Version string // v0.7.0; between releases v0.7.0-dev and the commit; with +dirty if files were changed
	Commit  string // Commit is empty if unknown, and has only 12 digits if Go recorded no more.
}

// Own is the build of the running program.
var Own = sync.OnceValue(func() Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return describe(strings.TrimSpace(number), archived, info)
})

// Name is the version of a build. A release has its number alone. Builds between releases also have
// their commit in it, so that no two commits share a name. It can be the tag of an image.
func Name(number, commit string) string {
	if !strings.HasSuffix(number, "-dev") || commit == "" {
		return "v" + number
	}
	return "v" + number + ".g" + commit[:min(12, len(commit))]
}

func describe(number, archived string, info *debug.BuildInfo) Build {
	commit, modified := archived, false
	if strings.HasPrefix(archived, "$") {
		commit, modified = commitIn(info)
	}
	b := Build{Name(number, commit), commit}
	if modified {
		b.Version += "+dirty"
	}
	return b
}

// pseudo matches the version that Go makes up for a commit without a tag.
var pseudo = regexp.MustCompile(`[.-]\d{14}-([0-9a-f]{12})$`)

// commitIn finds the commit of this module. The build settings describe the main module, so they do not apply if an
// application imports this module.
func commitIn(info *debug.BuildInfo) (commit string, modified bool) {
	if info.Main.Path == module {
		for _, setting := range info.Settings {
			switch setting.Key {
			case "vcs.revision":
				commit = setting.Value
			case "vcs.modified":
				modified = setting.Value == "true"
			}
		}
	}
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path != module || commit != "" {
			continue
		}
		if found := pseudo.FindStringSubmatch(cmp.Or(m.Replace, m).Version); found != nil {
			commit = found[1]
		}
	}
	return commit, modified
}
