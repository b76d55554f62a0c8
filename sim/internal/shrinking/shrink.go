// Package shrinking leaves out of a failed run whatever the failure does not need, and explains the
// rest.
package shrinking

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/simulation"
	"github.com/driftless-raft/driftless/trace"
)

// A ShrunkFailure is a short list of actions that breaks the same rule as a run
// that failed.
type ShrunkFailure struct {
	Seed    uint64
	Options options.Released
	// Actions lists every event since bootstrap. It is empty if only the whole run reproduces the
	// failure.
	Actions []trace.Action
	Failure rules.Failure
	Hash    uint64 // of everything that happens
	Steps   int    // actions after bootstrap
	Replays int    // runs that it took to find
	Story   string // what happens, in order, and why that breaks the rule

	full trace.Tape
}

// Shrink reruns a failed seed and removes the actions that the failure does not need, until limit
// has passed or the context ends. It returns an error if the seed does not fail again in exactly
// the same way, which means that the run is nondeterministic.
func Shrink(c context.Context, failed *simulation.Result, limit time.Duration) (*ShrunkFailure, error) {
	if failed.Options.Played {
		return nil, errors.New("it was played by hand, and the seed does not determine the moves")
	}
	c, stop := context.WithTimeout(c, limit)
	defer stop()
	return shrink(c, new(simulation.Simulation), failed)
}

// shrink is Shrink with a given simulation.
func shrink(c context.Context, w *simulation.Simulation, failed *simulation.Result) (*ShrunkFailure, error) {
	w.Recorder = &simulation.Recorder{}
	tape := decisions.Random(failed.Seed)
	tape.Record = true
	again := w.Run(failed.Seed, options.Internal(&failed.Options), tape)
	if again.Hash != failed.Hash || again.Failure == nil || again.Failure.Rule != failed.Failure.Rule {
		return nil, fmt.Errorf("seed %d is not deterministic: its hash was %016x, and is %016x when it is run again",
			failed.Seed, failed.Hash, again.Hash)
	}
	actions := w.Recorder.Actions
	drawn := w.Recorder.Heal
	w.Recorder = nil
	whole := again.Tape()
	whole.Choices = slices.Clone(w.Decisions.Choices)
	s := shrinker{simulation: w, failureKind: failed.Failure.Kind(), context: c}
	s.ShrunkFailure = ShrunkFailure{Seed: failed.Seed, Options: failed.Options, Failure: *again.Failure, Hash: again.Hash, Steps: len(actions) - 1, full: whole}
	if s.findInitial(actions, drawn) {
		s.shrink()
	}
	s.writeStory()
	return &s.ShrunkFailure, nil
}

// Whole is the recording of the whole run, before anything was left out.
func (s *ShrunkFailure) Whole() *trace.Tape { return &s.full }

// Tape is the recording of the actions that are left; of the whole run, where there are
// none.
func (s *ShrunkFailure) Tape() *trace.Tape {
	if len(s.Actions) == 0 {
		return s.Whole()
	}
	r := simulation.Result{Seed: s.Seed, Options: s.Options, Failure: &s.Failure, Hash: s.Hash}
	t := r.Tape()
	t.Actions = s.Actions
	return &t
}

// writeStory reruns the failure to fill in Story.
func (s *ShrunkFailure) writeStory() {
	var writer storyWriter
	var w simulation.Simulation
	w.Emit = writer.add
	if len(s.Actions) > 0 {
		writer.sentIn = map[uint64]uint64{}
		w.Perform(options.Internal(&s.Options), s.Actions)
	} else {
		w.Run(s.Seed, options.Internal(&s.Options), decisions.Random(s.Seed))
	}
	s.Story = writer.story()
}

// A shrinker tries ever shorter lists of actions.
type shrinker struct {
	ShrunkFailure
	simulation  *simulation.Simulation
	failureKind string   // of the failure to keep
	sent        []uint64 // how many messages had been sent after each action
	context     context.Context
}

// try performs a list of actions, and takes it for the present one if it breaks
// the rule.
func (s *shrinker) try(o *options.Options, actions []trace.Action) bool {
	if s.context.Err() != nil {
		return false
	}
	s.Replays++
	taken := s.simulation.Perform(o, actions)
	f := s.simulation.Failure
	if f == nil || f.Kind() != s.failureKind {
		return false
	}
	s.Options = o.Released()
	s.Actions = taken
	s.Failure = *f
	s.Hash = s.simulation.Hash
	s.Steps = len(taken) - 1
	s.sent = append(s.sent[:0], s.simulation.Sent...)
	return true
}

// findInitial finds a first list of actions that fails: either all of them, or those up to the
// end of the faults followed by a heal action with the choices in drawn.
func (s *shrinker) findInitial(actions []trace.Action, drawn []uint64) bool {
	o := *options.Internal(&s.Options)
	o.ScanStores = false
	o.CollectStates = false
	if s.try(&o, actions) || s.try(&o, append(slices.Clip(actions), trace.Action{Kind: simulation.CheckAction})) {
		return true
	}
	o.ScanStores = s.Options.Scans
	if o.ScanStores && s.try(&o, actions) { // after every action
		return true
	}
	calm := slices.IndexFunc(actions, func(a trace.Action) bool { return a.Kind == simulation.EndFaultsAction })
	if calm < 0 {
		return false
	}
	o.ScanStores = false
	heal := trace.Action{Kind: simulation.HealAction, At: actions[calm].At, Choices: drawn}
	return s.try(&o, append(slices.Clip(actions[:calm]), heal))
}

// shrink makes the list shorter and plainer until nothing helps any more.
func (s *shrinker) shrink() {
	s.leaveOutKinds()
	s.leaveOut(max(1, len(s.Actions)/2))
	for before := -1; before != s.weight() && s.context.Err() == nil; {
		before = s.weight()
		s.leaveOutServers()
		s.dropWithDependents()
		s.simplify(clearTime)
		s.simplify(clearChoices)
		s.simplifyOptions()
		s.simplifyChoices()
		s.leaveOut(max(1, min(8, len(s.Actions)/2)))
	}
}

// weight is the measure that shrinking minimizes.
func (s *shrinker) weight() int {
	weight := 1000 * len(s.Actions)
	for i := range s.Actions {
		a := &s.Actions[i]
		weight += 10 * len(a.Choices)
		if a.At != 0 {
			weight++
		}
		for _, choice := range a.Choices {
			if choice != 0 {
				weight++
			}
		}
	}
	return weight
}

// leaveOutKinds leaves out all actions of a kind at once, most of which are of no
// use: every kind of message, and everything else that happens to a server.
func (s *shrinker) leaveOutKinds() {
	type class struct {
		kind, message string
		server        uint8
	}
	var classes []class
	add := func(c class) {
		if !slices.Contains(classes, c) {
			classes = append(classes, c)
		}
	}
	for i := range s.Actions {
		a := &s.Actions[i]
		if a.Kind == simulation.BootstrapAction || a.Kind == simulation.HealAction || a.Kind == simulation.CheckAction {
			continue
		}
		add(class{kind: a.Kind, message: a.Message})
		if a.Server > 0 {
			add(class{server: a.Server})
		}
	}
	for _, c := range classes {
		s.try(options.Internal(&s.Options), slices.DeleteFunc(slices.Clone(s.Actions), func(a trace.Action) bool {
			if c.server > 0 {
				return a.Server == c.server
			}
			return a.Kind == c.kind && a.Message == c.message
		}))
	}
}

// leaveOut leaves out pieces of a size wherever that can be done, from the end on;
// then pieces of half that size.
func (s *shrinker) leaveOut(size int) {
	for ; size > 0 && s.context.Err() == nil; size /= 2 {
		for before := -1; before != len(s.Actions); {
			before = len(s.Actions)
			for from := len(s.Actions) - size; from > 0; from -= size {
				from = min(from, len(s.Actions)-1)
				shorter := slices.Concat(s.Actions[:from], s.Actions[min(from+size, len(s.Actions)):])
				s.try(options.Internal(&s.Options), shorter)
			}
			if size > 1 {
				break
			}
		}
	}
}

// dropWithDependents leaves out single actions together with what follows from them: the
// deliveries of what was sent in them, and of what was sent in those, as far as one
// step, two, or all the way.
func (s *shrinker) dropWithDependents() {
	for _, depth := range [...]int{len(s.Actions), 2, 1} {
		for i := len(s.Actions) - 1; i > 0; i-- {
			if i < len(s.Actions) {
				s.try(options.Internal(&s.Options), s.withoutDependents(i, depth))
			}
		}
	}
}

// withoutDependents is the list without an action and what follows from it.
func (s *shrinker) withoutDependents(of, depth int) []trace.Action {
	steps := make([]int, len(s.Actions)) // from the action on, plus one; 0: it does not follow
	steps[of] = 1
	left := slices.Clone(s.Actions[:of])
	for i := of + 1; i < len(s.Actions); i++ {
		a := &s.Actions[i]
		if a.Message != "" {
			sender, _ := slices.BinarySearch(s.sent, a.Value)
			if sender < i && steps[sender] > 0 && steps[sender] <= depth {
				steps[i] = steps[sender] + 1
				continue
			}
		}
		left = append(left, *a)
	}
	return left
}

// leaveOutServers tries subsets of the servers.
func (s *shrinker) leaveOutServers() {
	for _, nodes := range [...]uint8{3, 4, 5} {
		count := s.Options.Nodes + s.Options.Spares
		if nodes >= count {
			return
		}
		for kept := range uint32(1) << count {
			if bits.OnesCount32(kept) == int(nodes) && s.trySubset(nodes, kept) {
				return
			}
		}
	}
}

// trySubset tries a cluster of only some of the servers, a bit for each, numbered anew.
func (s *shrinker) trySubset(nodes uint8, kept uint32) bool {
	renumber := func(server uint8) uint8 {
		if server == 0 || kept>>(server-1)&1 == 0 {
			return 0
		}
		return uint8(bits.OnesCount32(kept & (1<<server - 1)))
	}
	var renumbered []trace.Action
	for _, a := range s.Actions {
		server := renumber(a.Server)
		from := renumber(a.From)
		if server == 0 && a.Server != 0 || from == 0 && a.From != 0 {
			continue
		}
		a.Server = server
		a.From = from
		renumbered = append(renumbered, a)
	}
	o := *options.Internal(&s.Options)
	o.Nodes = nodes
	o.Spares = 0
	return s.try(&o, renumbered)
}

// clearTime has an action happen as soon as it can.
func clearTime(a *trace.Action) bool {
	changes := a.At != 0
	a.At = 0
	return changes
}

// clearChoices makes an action draw only zeros.
func clearChoices(a *trace.Action) bool {
	changes := len(a.Choices) > 0
	a.Choices = nil
	return changes
}

// simplify changes as many actions as possible: all, or halves, and so on.
func (s *shrinker) simplify(change func(*trace.Action) bool) {
	for size := len(s.Actions); size > 0; size /= 2 {
		for from := 0; from < len(s.Actions); from += size {
			plainer := slices.Clone(s.Actions)
			changed := false
			for i := from; i < min(from+size, len(plainer)); i++ {
				changed = change(&plainer[i]) || changed
			}
			if changed {
				s.try(options.Internal(&s.Options), plainer)
			}
		}
	}
}

// simplifyChoices makes single choices quiet.
func (s *shrinker) simplifyChoices() {
	for i := 0; i < len(s.Actions); i++ {
		for at := len(s.Actions[min(i, len(s.Actions)-1)].Choices) - 1; at >= 0 && i < len(s.Actions); at-- {
			choices := s.Actions[i].Choices
			if at >= len(choices) {
				continue
			}
			if at == len(choices)-1 {
				s.tryChoices(i, choices[:at])
			} else if choices[at] != 0 {
				quieter := slices.Clone(choices)
				quieter[at] = 0
				s.tryChoices(i, quieter)
			}
		}
	}
}

func (s *shrinker) tryChoices(i int, choices []uint64) {
	plainer := slices.Clone(s.Actions)
	plainer[i].Choices = choices
	s.try(options.Internal(&s.Options), plainer)
}

// simplifyOptions tries plainer options: fewer servers, no faults that the actions
// don't need, a store whose writes are durable at once.
func (s *shrinker) simplifyOptions() {
	for _, plainer := range [...]func(o *options.Options){
		func(o *options.Options) { o.Spares = 0 },
		func(o *options.Options) {
			o.Store = options.BlockStore
			o.DiskDelayMin = 0
			o.DiskDelayMax = 0
		},
		func(o *options.Options) { o.LeaseReads = false },
		func(o *options.Options) {
			o.HintOnCrash = 0
			o.FalseHints = 0
			o.StartsWithoutLeases = 0
		},
		func(o *options.Options) { o.HintAtSilence = false },
		func(o *options.Options) { o.ShorterTimeouts = 0 },
		func(o *options.Options) {
			o.ClockErrorPPM = 0
			o.ClockExcessPPM = 0
			o.ClockSlewPPM = 0
			o.ClocksStopInPause = 0
		},
		func(o *options.Options) {
			o.Loss = 0
			o.Duplication = 0
			o.Corruption = 0
			o.UndetectedCorruption = 0
			o.LongDelays = 0
		},
		func(o *options.Options) {
			o.LinkCapacity = 0
			o.InOrder = false
		},
		func(o *options.Options) {
			o.Partitions = 0
			o.OneWay = 0
			o.OneWayLeaderCuts = 0
			o.FlappingLinks = 0
			o.LinkStalls = 0
		},
		func(o *options.Options) {
			o.StaggeredStalls = 0
			o.MessageFilters = 0
			o.IdlePeriods = 0
			o.FaultOnEvent = 0
		},
		func(o *options.Options) {
			o.CrashInStep = 0
			o.CrashOnElected = 0
			o.RestartOnVote = 0
			o.QuickRestarts = 0
		},
		func(o *options.Options) {
			o.Crashes = 0
			o.Pauses = 0
			o.SlowNodes = 0
			o.ClockDrifts = 0
			o.ClockJumps = 0
		},
		func(o *options.Options) {
			o.DiskFailures = 0
			o.HungDisks = 0
			o.Wipes = 0
			o.EntryCorruptions = 0
		},
		func(o *options.Options) {
			o.HealQuorumOnly = 0
			o.UnsurvivableDamage = false
		},
		func(o *options.Options) {
			o.PowerFailures = 0
			o.PowerFailureOnAnswer = 0
		},
		func(o *options.Options) {
			o.FailedSyncs = 0
			o.FailedWrites = 0
			o.FullDisks = 0
			o.SlowDisks = 0
			o.MisdirectedWrites = 0
		},
		func(o *options.Options) {
			o.TransientCorruption = 0
			o.MetadataCorruptions = 0
			o.LostSectors = false
			o.TornSectors = false
			o.GarbageSectors = false
		},
		func(o *options.Options) {
			o.ReadAtNewLeader = 0
			o.ReadAtDeposedLeader = 0
			o.Reads = 0
		},
		func(o *options.Options) {
			o.Changes = 0
			o.Transfers = 0
			o.AbortedTransfers = 0
			o.Compactions = 0
		},
		func(o *options.Options) {
			o.GiveUps = 0
			o.LostResponses = 0
			o.LateRequests = 0
			o.HotRegisters = 0
		},
		func(o *options.Options) {
			o.ApplyDelay = 0
			o.SnapshotBytes = 0
		},
		func(o *options.Options) { o.Clients = 1 },
		func(o *options.Options) { o.BatchMax = 1 },
		func(o *options.Options) { o.Spec = false },
		func(o *options.Options) { o.CheckHistories = false },
	} {
		o := *options.Internal(&s.Options)
		plainer(&o)
		if o.Released() != s.Options {
			s.try(&o, s.Actions)
		}
	}
}
