package certificates

import (
	"fmt"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/certificate"
)

// A renewal tracks the certificate files of a running server while they are rotated. The server's open connections
// survive a mistake in the files, so the mistake would otherwise show only at the next start.
type renewal struct {
	files     certificate.Files
	chain     atomic.Pointer[chain]
	hasFailed atomic.Bool // The files could not be read at some time.
	probes    probes
}

// Open loads the files of a server.
func Open(files certificate.Files, use certificateUse) (InUse, error) {
	r := &renewal{files: files}
	reloader, err := certificate.Open(files, func(error) { r.hasFailed.Store(true) })
	if err != nil {
		return InUse{}, err
	}
	r.probes.own, r.probes.trusted = reloader.InUse()
	return InUse{Reloader: reloader, File: files.Certificate, AuthorityFile: files.Authority, Use: use, renewal: r}, nil
}

// failure returns the error that a restarted server would get from loading the files, or nil.
func (r *renewal) failure() error {
	if !r.hasFailed.Load() {
		return nil
	}
	if _, err := certificate.Open(r.files, func(error) {}); err != nil {
		return fmt.Errorf("the previous certificates stay in use: %w", err)
	}
	return nil
}
