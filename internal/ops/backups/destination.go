package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/driftless-raft/driftless/internal/environment"
)

// A Destination stores backups under names.
type Destination interface {
	fmt.Stringer
	// list returns the names that begin with a prefix.
	list(ctx context.Context, prefix string) ([]string, error)
	// write durably stores the contents of a reader under a name. After an error, a partial file may remain.
	write(ctx context.Context, name string, from io.Reader) error
	read(ctx context.Context, name string) (io.ReadCloser, error)
	// rename makes the new name appear with all of the contents, or not at all.
	rename(ctx context.Context, from, to string) error
	// renamesByCopy reports whether rename makes a copy, so that two servers can both succeed in renaming the same
	// file.
	renamesByCopy() bool
	// remove succeeds if the name does not exist.
	remove(ctx context.Context, name string) error
}

// ParseDestination returns the folder or bucket that a setting names. It does not access it.
func ParseDestination(text string) (Destination, error) {
	if location, is := strings.CutPrefix(text, "s3://"); is {
		return newBucket(location)
	}
	if IsURL(text) {
		return nil, errors.New("it must be a directory or s3://BUCKET/PREFIX")
	}
	return Folder(environment.SystemFiles{}, text), nil
}

// IsURL reports whether a setting is meant as a URL, and not as a folder.
func IsURL(text string) bool {
	return strings.Contains(text, "://") || strings.HasPrefix(strings.ToLower(text), "s3:")
}
