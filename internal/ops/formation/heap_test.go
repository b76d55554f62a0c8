package formation

import "github.com/driftless-raft/driftless/internal/harness/heapfloor"

func init() { heapfloor.Raise() }
