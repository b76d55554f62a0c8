//go:build race

package memcluster

const raceDetector = true
