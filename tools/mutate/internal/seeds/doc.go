// Package seeds runs blocks of the simulator's seeds as subtests, so that tools/mutate can run only the blocks that
// execute the mutated code.
package seeds
