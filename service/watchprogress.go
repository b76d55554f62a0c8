package service

import "sync"

// watchedPrefixesMax is how many prefixes are remembered. Beyond it, any one is dropped.
const watchedPrefixesMax = 4096

// watchProgress remembers up to which revision watched prefixes had no change. A watcher over HTTP that does not ask for progress
// resumes after the last change that it was sent, which the store may have forgotten although nothing was missed.
type watchProgress struct {
	mutex sync.Mutex
	spans map[string]unchangedRange
}

// An unchangedRange says that no key of a prefix has changed after one revision and up to another.
type unchangedRange struct{ after, until uint64 }

func (q *watchProgress) note(prefix string, span unchangedRange) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	known, is := q.spans[prefix]
	switch {
	case q.spans == nil:
		q.spans = map[string]unchangedRange{}
	case is && span.after <= known.until && known.after <= span.until:
		span = unchangedRange{min(span.after, known.after), max(span.until, known.until)}
	case is && span.until < known.until:
		return
	case !is && len(q.spans) >= watchedPrefixesMax:
		for other := range q.spans {
			delete(q.spans, other)
			break
		}
	}
	q.spans[prefix] = span
}

// skip returns the latest revision after which a watch of a prefix has the same changes as after the given one.
func (q *watchProgress) skip(prefix string, after uint64) uint64 {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if span := q.spans[prefix]; span.after <= after {
		return max(after, span.until)
	}
	return after
}
