// Package simnames translates between the two names that some of the simulator's options have. Version 1 of tapes and
// trace files stores these options under obscure names. The simulator's own code, and all text for people, use clear
// names instead.
package simnames

import "strings"

// renamed lists the options whose two names differ. sim/internal/options/options.go explains the options.
var renamed = [...]struct{ clear, stored string }{
	{"CheckHistories", "Histories"},
	{"ScanStores", "Scans"},
	{"CollectStates", "States"},
	{"BlackBoxOnly", "Outcomes"},
	{"Interactive", "Played"},
	{"FaultPhase", "SafetyPhase"},
	{"ClocksStopInPause", "UnfitClocks"},
	{"UndetectedCorruption", "Garbling"},
	{"LongDelays", "Tail"},
	{"OneWayLeaderCuts", "Deafnesses"},
	{"FlappingLinks", "Flaps"},
	{"LinkStalls", "Clogs"},
	{"StaggeredStalls", "Swizzles"},
	{"MessageFilters", "Filters"},
	{"ClockDrifts", "Drifts"},
	{"ClockJumps", "Jumps"},
	{"EntryCorruptions", "Rot"},
	{"IdlePeriods", "Lulls"},
	{"PowerFailures", "Outages"},
	{"HealQuorumOnly", "FrozenCore"},
	{"MisdirectedWrites", "StraySectors"},
	{"TransientCorruption", "StaleReads"},
	{"MetadataCorruptions", "Decay"},
	{"UnsurvivableDamage", "BeyondAtlas"},
	{"PowerFailureOnAnswer", "OutageOnAnswer"},
	{"RequestTimeout", "Patience"},
	{"ReadAtNewLeader", "ReadElected"},
	{"ReadAtDeposedLeader", "ReadDeposed"},
	{"AbortedTransfers", "Abortions"},
}

// Stored returns the stored name of the option with the given clear name.
func Stored(name string) string {
	for _, option := range &renamed {
		if option.clear == name {
			return option.stored
		}
	}
	return name
}

// Clear returns the clear name of the option with the given stored name.
func Clear(name string) string {
	for _, option := range &renamed {
		if option.stored == name {
			return option.clear
		}
	}
	return name
}

// Clarify replaces the stored names in a list of options, such as "Nodes=3 Swizzles=9", with their clear names.
func Clarify(options string) string {
	words := strings.Split(options, " ")
	for i, word := range words {
		if name, value, found := strings.Cut(word, "="); found {
			words[i] = Clear(name) + "=" + value
		}
	}
	return strings.Join(words, " ")
}
