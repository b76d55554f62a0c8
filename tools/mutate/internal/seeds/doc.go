// Package seeds runs the simulator in subtests, each with its own range of seeds, so that tools/mutate can run only the
// subtests that execute the mutated code.
package seeds
