package simtest

import (
	"cmp"
	"slices"
	"sort"
)

// End implements [sim.Workload].
func (r *subjectRun) End() {
	r.endUpgradeOnDisk()
	if r.subject.History == nil || r.failed {
		return
	}
	err := r.checkHistory(r.historyAt(neverReturned))
	if err == nil || r.failed {
		return
	}
	// Report the shortest prefix of the history that fails.
	returned := r.historyAt(neverReturned - 1)
	slices.SortFunc(returned, func(a, b Operation) int { return cmp.Compare(a.Returned, b.Returned) })
	at := sort.Search(len(returned), func(i int) bool { return r.checkHistory(r.historyAt(returned[i].Returned)) != nil })
	if at < len(returned) {
		short := r.historyAt(returned[at].Returned)
		if sooner := r.checkHistory(short); sooner != nil {
			err = sooner
			slices.SortFunc(short, func(a, b Operation) int { return cmp.Compare(a.Returned, b.Returned) })
			r.recent.replaceWith(short)
		}
	}
	r.fail(historyRule, err.Error())
}

// checkHistory calls the subject's History function.
func (r *subjectRun) checkHistory(history []Operation) (err error) {
	r.catchPanic("History", func() { err = r.subject.History(history) })
	return err
}

// historyAt returns the history as it was known at a logical time. Commands that were still pending then have an
// unknown outcome, and pending queries are omitted.
func (r *subjectRun) historyAt(returned int64) []Operation {
	var history []Operation
	for i := range r.history {
		o := r.history[i]
		pending := o.Returned > returned || o.Returned == neverReturned
		switch {
		case o.Invoked > returned, pending && o.Question != nil:
			continue
		case pending:
			o.Returned = neverReturned
			o.Unknown = true
			o.Response = nil
		}
		history = append(history, o)
	}
	return history
}
