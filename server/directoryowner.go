package server

import (
	"fmt"
	"os"
	"path/filepath"
)

// ownerFile names the package for which a directory's log was begun. Commands of package service have a header that
// others lack. A machine of the wrong package would ignore or misread them, and drop them with its first snapshot.
const ownerFile = "package"

// owner returns the content of the file for the package whose machine this is.
func (r *replicatedState) owner() string {
	if r.framed {
		return "service"
	}
	return "server"
}

// checkOwner returns an error if a directory is known to be of the other package. Those of 0.6.0 don't say.
func (r *replicatedState) checkOwner(directory string) error {
	content, _ := os.ReadFile(filepath.Join(directory, ownerFile))
	if found := string(content); found != r.owner() && (found == "service" || found == "server") {
		return fmt.Errorf("server: %s was written through package %s, whose commands package %s would misread: open it with the program that wrote it",
			directory, found, r.owner())
	}
	return nil
}
