package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// These are the paths of the Helm chart, and of the plain manifests that are rendered from the chart.
const (
	chart          = "deploy/helm/driftless"
	plainManifests = "deploy/kubernetes/driftless.yaml"
)

// addChart packages the Helm chart and the plain manifests. Both refer to this
// release's image.
func (r *release) addChart(to *output) error {
	contents, err := r.chartFiles()
	if err != nil {
		return err
	}
	packed, err := pack(contents.under("driftless/"), r.date)
	if err != nil {
		return err
	}
	if err := to.write("driftless-"+strings.TrimPrefix(r.version, "v")+".tgz", compress(packed)); err != nil {
		return err
	}
	manifests, err := r.readWithVersion(plainManifests)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("# driftless %s, commit %s.\n%s", r.version, r.commit, manifests)
	return to.write("driftless-"+r.version+"-kubernetes.yaml", []byte(text))
}

// chartFiles returns the files of the chart. Chart.yaml comes first, as Helm expects in a package.
func (r *release) chartFiles() (files, error) {
	description, err := r.readWithVersion(chart + "/Chart.yaml")
	if err != nil {
		return nil, err
	}
	description += "annotations:\n  org.opencontainers.image.revision: " + r.commit + "\n"
	contents := files{{name: "Chart.yaml", content: []byte(description)}}
	root := filepath.Join(r.source, filepath.FromSlash(chart))
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || name == "Chart.yaml" {
			return err
		}
		content, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name))) // For a symbolic link, this reads the target.
		contents = append(contents, file{name: name, content: content})
		return err
	})
	return contents, err
}

// readWithVersion reads a file of the repository, and replaces the version number in it with this build's full version.
// A development version includes the commit's hash, which a committed file can't contain.
func (r *release) readWithVersion(name string) (string, error) {
	text, err := os.ReadFile(filepath.Join(r.source, filepath.FromSlash(name)))
	if err == nil && !strings.Contains(string(text), r.number) {
		err = fmt.Errorf("%s is of another version than %s, which internal/version/VERSION says: go test ./tools/release -run Version -update", name, r.number)
	}
	return strings.ReplaceAll(string(text), r.number, strings.TrimPrefix(r.version, "v")), err
}
