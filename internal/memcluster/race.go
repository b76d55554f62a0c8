//go:build race

package memcluster

const racing = true
