// Command playground is the simulator behind the browser playground. It runs a cluster with the real Raft core, and
// lets the user decide what happens next. It is built for WebAssembly:
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o playground.wasm ./internal/viewer/playground
//
// The web page writes a [request] into memory as JSON. The response uses the JSON Lines format of a trace file (see
// internal/trace/README.md), with an [annotation] for each event that exists only in the playground.
package main

func main() {}
