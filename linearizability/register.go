package linearizability

import "fmt"

// A RegisterKind is the kind of an operation on a register.
type RegisterKind uint8

// The operations on a register.
const (
	// Read leaves the register unchanged.
	Read RegisterKind = iota
	// Write sets the register to [RegisterInput.Value].
	Write
	// Add adds [RegisterInput.Value] to the register, modulo 2⁶⁴.
	Add
	// CompareAndSwap sets the register to [RegisterInput.Value] only if it holds [RegisterInput.Expected].
	CompareAndSwap
)

// A RegisterInput is a request for an operation on a register.
type RegisterInput struct {
	// Kind selects the operation.
	Kind RegisterKind
	// Value is the number to write, to add, or to swap in.
	Value uint64
	// Expected is the value that [CompareAndSwap] requires the register to hold.
	Expected uint64
}

// A RegisterOutput is the response to a [RegisterInput].
type RegisterOutput struct {
	// Failed means that [CompareAndSwap] found another value than it expected.
	Failed bool
	// Value is the register's value after the operation.
	Value uint64
}

// RegisterOperation is an operation on one register, as its client saw it.
type RegisterOperation = Operation[RegisterInput, RegisterOutput]

// After returns the correct response to the operation, given the value that the register held before it.
func (in RegisterInput) After(value uint64) RegisterOutput {
	switch in.Kind {
	case Read:
	case Write:
		value = in.Value
	case Add:
		value += in.Value
	case CompareAndSwap:
		if value != in.Expected {
			return RegisterOutput{Failed: true, Value: value}
		}
		value = in.Value
	}
	return RegisterOutput{Value: value}
}

// Register is the specification of a 64-bit register whose initial value is 0, for use with [Check].
var Register = Specification[uint64, RegisterInput, RegisterOutput]{
	Step: func(state uint64, in RegisterInput, out RegisterOutput) (uint64, bool) {
		return out.Value, in.After(state) == out
	},
	Effect: func(state uint64, in RegisterInput) uint64 { return in.After(state).Value },
	Known:  func(_ RegisterInput, out RegisterOutput) (uint64, bool) { return out.Value, true },
	Describe: func(in RegisterInput, out RegisterOutput, unknown bool) string {
		text := [...]string{Read: "read", Write: "wrote %d", Add: "added %d", CompareAndSwap: "swapped %d in for %d"}[in.Kind]
		switch in.Kind {
		case Read:
		case Write, Add:
			text = fmt.Sprintf(text, in.Value)
		case CompareAndSwap:
			text = fmt.Sprintf(text, in.Value, in.Expected)
		}
		switch {
		case unknown:
			return text + " without an answer"
		case out.Failed:
			return fmt.Sprintf("%s and found %d", text, out.Value)
		}
		return fmt.Sprintf("%s and was told %d", text, out.Value)
	},
}
