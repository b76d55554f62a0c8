// Package seeds offers the simulator's seeds as tests, so that tools/mutate can run those
// that reach a mutation.
package seeds
