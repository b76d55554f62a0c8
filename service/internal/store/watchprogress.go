package store

import "sync"

// watchedPrefixesMax is how many prefixes a [watchProgress] remembers. An arbitrary prefix is dropped to make room for
// one more.
const watchedPrefixesMax = 4096

// A watchProgress remembers, for prefixes that have been watched, a range of revisions in which no key with the prefix
// changed. It is safe for concurrent use.
//
// An HTTP client that does not ask for progress lines can only resume after the last change that it received. If its
// prefix is quiet, that revision may have left the watch history long ago, although the client has missed nothing. The
// range outlives the watch, and lets the resumed watch skip to a revision that the history still has.
type watchProgress struct {
	mutex     sync.Mutex
	unchanged map[watchedKeys]unchangedRange
}

// An unchangedRange says that no key with some prefix changed at any revision r with after < r <= until.
type unchangedRange struct{ after, until uint64 }

// record notes a range in which a prefix did not change. It merges the range with the known range if the two touch, and
// otherwise keeps the later range.
func (p *watchProgress) record(prefix watchedKeys, added unchangedRange) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	known, is := p.unchanged[prefix]
	switch {
	case p.unchanged == nil:
		p.unchanged = map[watchedKeys]unchangedRange{}
	case is && added.after <= known.until && known.after <= added.until:
		added = unchangedRange{min(added.after, known.after), max(added.until, known.until)}
	case is && added.until < known.until:
		return
	case !is && len(p.unchanged) >= watchedPrefixesMax:
		for other := range p.unchanged {
			delete(p.unchanged, other)
			break
		}
	}
	p.unchanged[prefix] = added
}

// skip returns the latest revision up to which a prefix is known not to have changed since the revision after. A watch
// that starts at either revision delivers the same changes.
func (p *watchProgress) skip(prefix watchedKeys, after uint64) uint64 {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if known := p.unchanged[prefix]; known.after <= after {
		return max(after, known.until)
	}
	return after
}
