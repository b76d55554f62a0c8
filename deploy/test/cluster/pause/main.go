// Command pause waits for SIGTERM. It replaces the sandbox container of Kubernetes pods in the test cluster, which has
// no registry.
package main

import (
	"os"
	"os/signal"
	"syscall"
)

func main() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	<-signals
}
