package main

import (
	"strings"
	"syscall"
)

func init() { additions = append(additions, (*writer).refusals) }

// refusals saves the recordings of a server that has refused three writes for its quota.
func (w *writer) refusals() {
	directory := w.path("..", "refusals")
	process := w.command("serve", "--directory", directory, "--address", clientsAt(1), "--peer-address", peersAt(1),
		"--quota-bytes", "1000", "--log-level", "error")
	check(process.Start())
	defer end(process, syscall.SIGTERM)
	w.run("context add refusals " + clientsAt(1))
	w.run("cluster bootstrap 1=" + clientsAt(1))
	for range 3 {
		if w.command("kv", "put", "a", strings.Repeat("x", 2000)).Run() == nil {
			panic("the quota has admitted the write")
		}
	}
	until("the refusals are recorded", func() bool {
		saving := " --save " + w.path("refusals.tar") + " --output " + w.path("..", "refusals.html")
		return strings.Contains(w.run("explain --cluster"+saving), "refused 3 requests")
	})
}
