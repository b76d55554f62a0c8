package options

// Units and limits of options.
const (
	Millisecond     = 1_000_000
	StoreBlocks     = 8  // the number of blocks in a BlockStore
	ReserveMin      = 16 // the smallest raft.Settings.Reserve that a run uses
	ServersMax      = 16 // the largest number of servers, including spares
	SessionsMax     = 64 // the largest capacity of the session table
	LinkCapacityMax = 16 // the largest value of Options.LinkCapacity
)
