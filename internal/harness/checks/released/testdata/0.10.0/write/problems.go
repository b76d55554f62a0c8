package main

import (
	"os"
	"strings"
	"syscall"
)

func init() { additions = append(additions, (*writer).problems) }

// problems leaves the directory of a server with lease reads, whose store is near its quota, and which has failed a write.
func (w *writer) problems() {
	process := w.command("serve", "--directory", w.path("problems"), "--address", clientsAt(1),
		"--peer-address", peersAt(1), "--quota-bytes", "10000", "--election-timeout", "700ms", "--lease-reads",
		"--trust-vm-clock", "--log-level", "error")
	check(process.Start())
	defer end(process, syscall.SIGTERM)
	w.run("context add problems " + clientsAt(1))
	w.run("cluster bootstrap 1=" + clientsAt(1))
	value := strings.Repeat("x", 9500)
	w.run("kv put a " + value)
	if w.command("kv", "put", "b", value).Run() == nil {
		panic("the quota has admitted the write")
	}
	until("the problem and the failure are recorded", func() bool {
		file := w.path("..", "problems.tar")
		w.run("explain --cluster --save " + file + " --output " + file + ".html")
		saved, err := os.ReadFile(file)
		check(err)
		return strings.Contains(string(saved), "near-quota") && strings.Contains(string(saved), "failed-answer")
	})
}
