package server

import (
	"context"

	"github.com/driftless-raft/driftless/raft"
)

// Figures is the name of [Metrics] in release 0.6.0.
//
// Deprecated: use Metrics.
type Figures = Metrics

// PeerFigures is the name of [PeerMetrics] in release 0.6.0.
//
// Deprecated: use PeerMetrics.
type PeerFigures = PeerMetrics

// Example is the name of [Exemplar] in release 0.6.0.
//
// Deprecated: use Exemplar.
type Example = Exemplar

// ErrForgotten is the name of [ErrReplacedBySnapshot] in release 0.6.0.
//
// Deprecated: use ErrReplacedBySnapshot.
var ErrForgotten = ErrReplacedBySnapshot

// Figures is the name of [Server.Metrics] in release 0.6.0.
//
// Deprecated: use Metrics.
func (s *Server) Figures(ctx context.Context) (*Metrics, error) { return s.Metrics(ctx) }

// Heir is the name of [Status.TransferTarget] in release 0.6.0.
//
// Deprecated: use TransferTarget.
func (s *Status) Heir() raft.Member { return s.TransferTarget() }
