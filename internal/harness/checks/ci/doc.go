// Package ci tests how .ci/run chooses its stages. It has no code but its tests.
package ci
