package store

import "sync"

// watchedPrefixesMax is how many prefixes are remembered. Beyond it, any one is dropped.
const watchedPrefixesMax = 4096

// watchProgress remembers up to which revision watched prefixes had no change. A watcher over HTTP that does not ask
// for progress resumes after the last change that it was sent, which the store may have forgotten although nothing was
// missed.
type watchProgress struct {
	mutex     sync.Mutex
	unchanged map[string]unchangedRange
}

// An unchangedRange says that no key of a prefix has changed after one revision and up to another.
type unchangedRange struct{ after, until uint64 }

func (p *watchProgress) record(prefix string, added unchangedRange) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	known, is := p.unchanged[prefix]
	switch {
	case p.unchanged == nil:
		p.unchanged = map[string]unchangedRange{}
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

// skip returns the latest revision after which a watch of a prefix has the same changes as after the given one.
func (p *watchProgress) skip(prefix string, after uint64) uint64 {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if known := p.unchanged[prefix]; known.after <= after {
		return max(after, known.until)
	}
	return after
}
