package client

import (
	"cmp"
	"fmt"
	"os"

	"github.com/driftless-raft/driftless/internal/contexts"
)

// LoadContext returns the addresses and certificates of a context of the command line, as `driftless up` and
// `driftless context add` write it. An empty name stands for the context that commands use: that of the environment
// variable DRIFTLESS_CONTEXT, or else the current one. If commands have used the context, the result names their cluster.
// A context of `driftless up` names none: its certificates fit no other cluster.
func LoadContext(name string) (*Config, error) {
	known, err := contexts.Load(cmp.Or(name, os.Getenv("DRIFTLESS_CONTEXT")))
	if err != nil {
		return nil, fmt.Errorf("driftless: %w", err)
	}
	security, err := known.TLS()
	if err != nil {
		return nil, fmt.Errorf("driftless: context %s: %w", known.Name, err)
	}
	return &Config{Servers: known.Servers, Cluster: known.Cluster, TLS: security}, nil
}
