package viewer

import (
	"embed"
	"io/fs"
	"path"
)

//go:embed play
var play embed.FS

// Playground returns the static files of the playground, a page that runs the simulator in the browser. The keys are
// the file names. The page also fetches simulators.json, which is a JSON array of [Simulator], and the files that the
// array lists. The caller must provide those files.
func Playground() map[string][]byte {
	all := map[string][]byte{}
	for _, folder := range [...]struct {
		name  string
		files embed.FS
	}{{"page", files}, {"play", play}} {
		entries, err := folder.files.ReadDir(folder.name)
		if err != nil {
			panic(err) // it is embedded
		}
		for _, entry := range entries {
			text, err := fs.ReadFile(folder.files, path.Join(folder.name, entry.Name()))
			if err != nil {
				panic(err) // likewise
			}
			all[entry.Name()] = text // the playground's index.html takes the place of the report's
		}
	}
	return all
}

// A Simulator describes one build of the simulator that the playground can run. A build is the command
// internal/viewer/playground, compiled to WebAssembly and compressed with gzip. It may contain a deliberately injected bug.
type Simulator struct {
	// Name is the name of the injected bug, or empty if the build has no bug.
	Name string `json:"name"`
	// Address is the URL of the build, relative to the page.
	Address string `json:"address"`
	// About describes the injected bug.
	About string `json:"about,omitempty"`
}
