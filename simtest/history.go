package simtest

import (
	"cmp"
	"slices"
	"sort"
)

// End implements [sim.Workload].
func (v *subjectRun) End() {
	v.endUpgradeOnDisk()
	if v.subject.History == nil || v.failed {
		return
	}
	err := v.checkHistory(v.historyAt(neverReturned))
	if err == nil || v.failed {
		return
	}
	// Report the shortest prefix of the history that fails.
	returned := v.historyAt(neverReturned - 1)
	slices.SortFunc(returned, func(a, b Operation) int { return cmp.Compare(a.Returned, b.Returned) })
	at := sort.Search(len(returned), func(i int) bool { return v.checkHistory(v.historyAt(returned[i].Returned)) != nil })
	if at < len(returned) {
		short := v.historyAt(returned[at].Returned)
		if sooner := v.checkHistory(short); sooner != nil {
			err = sooner
			slices.SortFunc(short, func(a, b Operation) int { return cmp.Compare(a.Returned, b.Returned) })
			v.recent.replaceWith(short)
		}
	}
	v.fail(historyRule, err.Error())
}

// checkHistory calls the subject's History function.
func (v *subjectRun) checkHistory(history []Operation) (err error) {
	v.catchPanic("History", func() { err = v.subject.History(history) })
	return err
}

// historyAt returns the history as it was known at a logical time. Commands that were still pending then have an
// unknown outcome, and pending queries are omitted.
func (v *subjectRun) historyAt(returned int64) []Operation {
	var history []Operation
	for i := range v.history {
		o := v.history[i]
		switch {
		case o.Invoked > returned, o.Returned > returned && o.Question != nil, o.Returned == neverReturned && o.Question != nil:
			continue
		case o.Returned > returned, o.Returned == neverReturned:
			o.Returned, o.Unknown, o.Response = neverReturned, true, nil
		}
		history = append(history, o)
	}
	return history
}
