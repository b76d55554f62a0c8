//go:build !race

package virtualtime

// RaceDetector reports whether the program was built with -race.
const RaceDetector = false
