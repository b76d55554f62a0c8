//go:build tinygo && pico

package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/drivers/pico"
)

func main() { application.RunBank(pico.Board()) }
