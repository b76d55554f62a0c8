// Command playground is the simulator behind the browser playground: a cluster
// of the real core, in which the user decides what happens next. It is built
// for WebAssembly:
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o playground.wasm ./viewer/playground
//
// The page writes a [request] into memory as JSON. The answer is a trace in
// JSON lines (docs/internals/trace.md), with an [annotation] for each playground-only
// event.
package main

func main() {}
