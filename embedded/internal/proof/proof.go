// Package proof shows that the Raft core needs no heap and computes the same results on every platform. For the
// proof of Raft's safety, see package spec and tools/prove instead.
//
// [RunCore] drives the core through a fixed sequence of steps and prints hashes of everything that the core did. The
// tests run the same Go code on the host, on an emulated Cortex-M3 and as WebAssembly, and compare the output.
//
// The Cortex-M3 build uses TinyGo's -gc=none, which fails to link if any reachable code may allocate. Because only
// reachable code is checked, RunCore must call the core's entire exported API. No code in this package may allocate,
// including the code that prints the output.
package proof

// RunCore drives the core and hands its output to write, piece by piece: a line of a
// name and a hash in hexadecimal. It is a program of its own, whose size is the core's.
func RunCore(write func(string)) {
	report(write, "cluster", clusterTrace())
}

// RunServer drives all that a board's server has beside it: package embedded, the state
// machines, the log in NOR flash, and what package target has in place of a C library.
func RunServer(write func(string)) {
	report(write, "server", serverTrace())
	report(write, "machines", machinesTrace())
	report(write, "flash", flashTrace())
	report(write, "arithmetic", arithmeticTrace())
	report(write, "copies", copyTrace())
}

// report writes one line of the output. The digits are written one by one as
// pieces of a constant, since putting a string together would allocate.
func report(write func(string), name string, d digest) {
	const digits = "0123456789abcdef"
	write(name)
	write(" ")
	for shift := 60; shift >= 0; shift -= 4 {
		digit := d >> shift & 15
		write(digits[digit : digit+1])
	}
	write("\n")
}

// A digest is a running 64-bit FNV-1a hash: small, and without the tables that
// hash/crc32 makes at run time.
type digest uint64

const newDigest digest = 14695981039346656037

// add takes v into the hash, least significant byte first on every machine.
func (d *digest) add(v uint64) {
	for range 8 {
		*d = (*d ^ digest(v&0xff)) * 1099511628211
		v >>= 8
	}
}

// random is a SplitMix64 sequence: the same choices on every machine.
type random uint64

func (r *random) next() uint64 {
	*r += 0x9e3779b97f4a7c15
	x := uint64(*r)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
