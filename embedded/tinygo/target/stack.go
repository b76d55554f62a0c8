//go:build tinygo && (cortexm || tinygo.riscv32)

package target

// PaintStack fills the stack with a pattern, so that its peak use can be
// measured. Call it first in main.
func PaintStack() { paintStack() }

// StackMetric returns a metric for the shell's stats command. Number 0 is "stack", the peak stack usage since
// [PaintStack], and number 1 is "stacksize", the size of the stack. Both are in bytes. For any other number, the name
// is empty.
func StackMetric(number int) (name string, value uint64) {
	switch number {
	case 0:
		return "stack", uint64(stackUsed())
	case 1:
		return "stacksize", uint64(stackSize())
	}
	return "", 0
}

//export driftless_paint_stack
func paintStack()

//export driftless_stack_used
func stackUsed() uint32

//export driftless_stack_size
func stackSize() uint32
