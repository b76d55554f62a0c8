package service

import (
	"context"

	"github.com/driftless-raft/driftless/api"
)

// These names are for the tests that run whole services, which must be in another package.

func (s *Service) ApplyIn(ctx context.Context, own *api.Session, command []byte) (_ []byte, wasSent bool, _ error) {
	return s.applyIn(ctx, own, command)
}

func (s *Service) SaveCustomMachine(ctx context.Context) { s.saveCustomMachine(ctx) }
