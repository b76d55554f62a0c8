package certificates

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/certificate"
	"github.com/driftless-raft/driftless/server"
)

// A renewal follows the files of a running server. Its open connections outlive a mistake in them, which would
// otherwise show only at the next start.
type renewal struct {
	files     certificate.Files
	chain     atomic.Pointer[chain]
	hasFailed atomic.Bool         // The files could not be read at some time.
	trusted   []*x509.Certificate // the authorities at the last look
	// accepted has the addresses of the members that have passed since an authority was dropped. Nil: none was dropped.
	accepted map[string]bool
}

// Open loads the files of a server.
func Open(files certificate.Files, use certificateUse) (InUse, error) {
	r := &renewal{files: files}
	reloader, err := certificate.Open(files, func(error) { r.hasFailed.Store(true) })
	if err != nil {
		return InUse{}, err
	}
	_, r.trusted = reloader.InUse()
	return InUse{Reloader: reloader, File: files.Certificate, AuthorityFile: files.Authority, Use: use, renewal: r}, nil
}

// failure returns why a start could not load the files now.
func (r *renewal) failure() error {
	if !r.hasFailed.Load() {
		return nil
	}
	if _, err := certificate.Open(r.files, func(error) {}); err != nil {
		return fmt.Errorf("the certificates from before stay in use: %w", err)
	}
	return nil
}

// RefusedMembers warns of the other members whose authority this server has dropped. All files of another cluster fit
// each other, so only a new connection shows that. One goroutine at a time may call it.
func (all Set) RefusedMembers(ctx context.Context, others []server.MemberStatus) (warnings []string) {
	for _, c := range all {
		_, trusted := c.Reloader.InUse()
		isDropped := func(old *x509.Certificate) bool { return !slices.ContainsFunc(trusted, old.Equal) }
		if slices.ContainsFunc(c.renewal.trusted, isDropped) {
			c.renewal.accepted = map[string]bool{}
		}
		c.renewal.trusted = trusted
		for i := range others {
			if c.refuses(ctx, &others[i]) {
				warnings = append(warnings, fmt.Sprintf("%s no longer has the authority of server %d, so new connections "+
					"between them fail: restart no server until all have the files of one cluster", c.AuthorityFile, others[i].ID))
			}
		}
	}
	return warnings
}

const handshakeTimeout = 2 * time.Second

func (c *InUse) refuses(ctx context.Context, member *server.MemberStatus) bool {
	address := member.ClientAddress
	if c.Use == ForPeers {
		address = member.Address
	}
	if c.renewal.accepted == nil || c.renewal.accepted[address] {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	connection, err := (&tls.Dialer{Config: c.Reloader.PeerConfig()}).DialContext(ctx, "tcp", address)
	if err == nil {
		c.renewal.accepted[address] = true
		_ = connection.Close() // Nothing was sent.
	}
	return errors.As(err, new(x509.UnknownAuthorityError))
}
