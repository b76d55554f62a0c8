// Package runhash implements the hash that summarizes a run. Recordings and reports contain its values, so the
// algorithm must never change.
package runhash

import "math/bits"

// Mix returns the hash that results from adding a value to hash.
func Mix(hash, value uint64) uint64 {
	high, low := bits.Mul64(hash^0xa0761d6478bd642f, value^0xe7037ed1a0b428db)
	return high ^ low ^ hash
}

// MixBytes adds the length of data to a hash, and then the data itself, eight bytes at a time.
func MixBytes(hash uint64, data []byte) uint64 {
	hash = Mix(hash, uint64(len(data)))
	for len(data) >= 8 {
		hash = Mix(hash, uint64(data[0])|uint64(data[1])<<8|uint64(data[2])<<16|uint64(data[3])<<24|
			uint64(data[4])<<32|uint64(data[5])<<40|uint64(data[6])<<48|uint64(data[7])<<56)
		data = data[8:]
	}
	var rest uint64
	for i, b := range data {
		rest |= uint64(b) << (8 * i)
	}
	return Mix(hash, rest)
}
