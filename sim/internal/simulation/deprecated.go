package simulation

import "github.com/driftless-raft/driftless/sim/internal/coverage"

// Sometimes is the name of [Summary.RareEvents] in release 0.6.0.
//
// Deprecated: use RareEvents.
func (s *Summary) Sometimes() map[string]coverage.RareCount { return s.RareEvents() }

// SometimesMissing is the name of [Summary.MissingRareEvents] in release 0.6.0.
//
// Deprecated: use MissingRareEvents.
func (s *Summary) SometimesMissing() []string { return s.MissingRareEvents() }

// Flights is the name of [InteractiveRun.InFlight] in release 0.6.0.
//
// Deprecated: use InFlight.
func (r *InteractiveRun) Flights(list []InFlightMessage) []InFlightMessage { return r.InFlight(list) }

// Patience is the name of [InteractiveRun.ElectionDeadline] in release 0.6.0.
//
// Deprecated: use ElectionDeadline.
func (r *InteractiveRun) Patience(server int) uint64 { return r.ElectionDeadline(server) }
