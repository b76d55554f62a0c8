//go:build tinygo && (cortexm || tinygo.riscv32)

// The arithmetic that a Cortex-M3 has instructions for and a Cortex-M0+ has not, under
// the names of the ARM run-time ABI and of GCC's library. See arithmetic.c for "used".

#ifdef __ARM_ARCH_6M__

typedef unsigned u32;
typedef unsigned long long u64;

#define RUNTIME __attribute__((used))
#define ALIAS(name) __attribute__((used, alias(name)))

// The ABI wants the quotient in r0 and the remainder in r1, which is where the halves of
// a 64-bit result are. Go checks for a divisor of 0 before it divides.
RUNTIME u64 __aeabi_uidivmod(u32 n, u32 d) {
	u32 quotient = 0, bit = 1;
	for (; d < n && d >> 31 == 0; d <<= 1)
		bit <<= 1;
	for (; bit != 0; bit >>= 1, d >>= 1) {
		if (n >= d) {
			n -= d;
			quotient |= bit;
		}
	}
	return (u64)n << 32 | quotient;
}

RUNTIME u64 __aeabi_idivmod(int n, int d) {
	u64 both = __aeabi_uidivmod(n < 0 ? -(u32)n : (u32)n, d < 0 ? -(u32)d : (u32)d);
	u32 quotient = (u32)both, remainder = both >> 32;
	return (u64)(n < 0 ? -remainder : remainder) << 32 | ((n < 0) != (d < 0) ? -quotient : quotient);
}

ALIAS("__aeabi_uidivmod") u64 __aeabi_uidiv(u32, u32);
ALIAS("__aeabi_idivmod") u64 __aeabi_idiv(int, int);

// The core keeps 32 bits of a product, so the low words are multiplied in halves.
RUNTIME u64 __aeabi_lmul(u64 a, u64 b) {
	u32 a0 = (u32)a & 0xffff, a1 = (u32)a >> 16, b0 = (u32)b & 0xffff, b1 = (u32)b >> 16;
	u32 high = a1 * b1 + (u32)(a >> 32) * (u32)b + (u32)a * (u32)(b >> 32);
	return ((u64)high << 32 | a0 * b0) + ((u64)(a0 * b1) << 16) + ((u64)(a1 * b0) << 16);
}

// The number of leading zeros, by bisection: the optimizer would turn a loop over the
// bits into a call of this function.
RUNTIME int __clzsi2(u32 value) {
	int zeros = 32;
	for (int step = 16; step != 0; step >>= 1) {
		if (value >> step != 0) {
			value >>= step;
			zeros -= step;
		}
	}
	return zeros - (int)value;
}

#endif
