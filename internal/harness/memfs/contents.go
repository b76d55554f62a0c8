package memfs

import "github.com/driftless-raft/driftless/internal/harness/powercut"

const sectorBytes = 512

// A sector never changes once a file has it. Nil stands for zeros.
type sector [sectorBytes]byte

var zeros sector

// contents are the bytes of a file as a process reads them, with an undo log that leads back to the durable bytes. All
// bytes from size on are zero.
type contents struct {
	size, durableSize int64
	sectors           []*sector // up to the last that was written
	unsynced          []overwritten
}

// An overwritten is a sector as it was before a write. The first record for an index holds the durable sector.
type overwritten struct {
	index  int64
	before *sector
}

func (c *contents) at(index int64) *sector {
	if index < int64(len(c.sectors)) && c.sectors[index] != nil {
		return c.sectors[index]
	}
	return &zeros
}

func (c *contents) read(into []byte, offset int64) (count int) {
	into = into[:max(0, min(int64(len(into)), c.size-offset))]
	for count < len(into) {
		at := offset + int64(count)
		count += copy(into[count:], c.at(at / sectorBytes)[at%sectorBytes:])
	}
	return count
}

// write changes bytes below the file's size.
func (c *contents) write(bytes []byte, offset int64) {
	for len(bytes) > 0 {
		index := offset / sectorBytes
		if missing := index + 1 - int64(len(c.sectors)); missing > 0 {
			c.sectors = append(c.sectors, make([]*sector, missing)...)
		}
		changed := *c.at(index)
		count := copy(changed[offset%sectorBytes:], bytes)
		c.unsynced = append(c.unsynced, overwritten{index, c.at(index)})
		c.sectors[index] = nil
		if changed != zeros {
			c.sectors[index] = new(changed)
		}
		bytes, offset = bytes[count:], offset+int64(count)
	}
}

func (c *contents) resize(size int64) {
	for at, end := size, c.dataEnd(); at < end; at += sectorBytes - at%sectorBytes {
		if c.sectors[at/sectorBytes] != nil {
			c.write(zeros[at%sectorBytes:], at)
		}
	}
	c.size = size
}

func (c *contents) dataEnd() int64 { return min(c.size, int64(len(c.sectors))*sectorBytes) }

func (c *contents) sync() {
	clear(c.unsynced)
	c.durableSize, c.unsynced = c.size, c.unsynced[:0]
}

func (c *contents) cutPower(choices powercut.Choices, allowed powercut.Fate) {
	undone := c.size != c.durableSize && !powercut.KeepsSize(choices)
	if undone {
		c.size = c.durableSize
	}
	decided := map[int64]bool{}
	for _, o := range c.unsynced {
		if decided[o.index] {
			continue
		}
		decided[o.index] = true
		durable := *o.before
		if !undone {
			powercut.Sector(choices, allowed, durable[:], c.at(o.index)[:])
		}
		clear(durable[max(0, min(sectorBytes, c.size-o.index*sectorBytes)):])
		c.sectors[o.index] = &durable
	}
	c.sync()
}
