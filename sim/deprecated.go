package sim

// Meeting is the name of [RareEventCount] in release 0.6.0.
//
// Deprecated: use RareEventCount.
type Meeting = RareEventCount

// Guest is the name of [Workload] in release 0.6.0.
//
// Deprecated: use Workload.
type Guest = Workload

// Host is the name of [WorkloadRun] in release 0.6.0.
//
// Deprecated: use WorkloadRun.
type Host = WorkloadRun

// Session is the name of [InteractiveRun] in release 0.6.0.
//
// Deprecated: use InteractiveRun.
type Session = InteractiveRun

// Flight is the name of [InFlightMessage] in release 0.6.0.
//
// Deprecated: use InFlightMessage.
type Flight = InFlightMessage

// Playback is the name of [ReplayOptions] in release 0.6.0.
//
// Deprecated: use ReplayOptions.
type Playback = ReplayOptions

// Observed is the name of [ReplayedServer] in release 0.6.0.
//
// Deprecated: use ReplayedServer.
type Observed = ReplayedServer

// Survey is the name of [StateCoverage] in release 0.6.0.
//
// Deprecated: use StateCoverage.
type Survey = StateCoverage

// Shrunk is the name of [ShrunkFailure] in release 0.6.0.
//
// Deprecated: use ShrunkFailure.
type Shrunk = ShrunkFailure

// RunGuest is the name of [RunWorkload] in release 0.6.0.
//
// Deprecated: use RunWorkload.
func RunGuest(seed uint64, o Options, w Workload) Result { return RunWorkload(seed, o, w) }

// Expand is the name of [OptionsFromSeed] in release 0.6.0.
//
// Deprecated: use OptionsFromSeed.
func Expand(seed uint64, nodes int) Options { return OptionsFromSeed(seed, nodes) }
