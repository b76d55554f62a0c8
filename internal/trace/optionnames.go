package trace

import "strings"

// This file translates between the two names that some of the simulator's options have. Version 1 of tapes and
// trace files stores these options under obscure names. The simulator's own code, and all text for people, use clear
// names instead.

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

// StoredOptionName returns the stored name of the option with the given clear name.
func StoredOptionName(name string) string {
	for _, option := range &renamed {
		if option.clear == name {
			return option.stored
		}
	}
	return name
}

// ClearOptionName returns the clear name of the option with the given stored name.
func ClearOptionName(name string) string {
	for _, option := range &renamed {
		if option.stored == name {
			return option.clear
		}
	}
	return name
}

// ClarifyOptions replaces the stored names in a list of options, such as "Nodes=3 Swizzles=9", with their clear names.
func ClarifyOptions(options string) string {
	words := strings.Split(options, " ")
	for i, word := range words {
		if name, value, found := strings.Cut(word, "="); found {
			words[i] = ClearOptionName(name) + "=" + value
		}
	}
	return strings.Join(words, " ")
}
