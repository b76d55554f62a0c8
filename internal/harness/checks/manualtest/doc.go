// Package manualtest has no code: its tests run the programs and commands in the pages of the manual.
//
// Package manualcode type-checks every Go block, including those that do not run here.
//
// The blocks of a task run in their order, in one shell. A block marked sh must succeed. In one marked console, each
// command after "$ " must succeed and print the lines below it, among others. Revisions, times and the like may
// differ, and "…" stands for any text. A block that begins with a comment that names a file is added to that file.
//
// Each page of docs/program runs against its own `driftless up`, after the first block of connect.md. Only the ports
// differ from what is printed, and `go get` uses this checkout. So does the README of examples/languages. That file and
// languages.md need the flag -languages.
//
// Most other tasks begin with the cluster of docs/operate/deploy.md. Each server is a real process with a loopback
// address, and its machine is a directory: testdata/machines.sh has the details. Comments before a block say what a
// reader learns from the text:
//
//	<!-- on 10.0.0.1 10.0.0.2 -->   The block runs on these machines, and not on the operator's.
//	<!-- given: crash 10.0.0.2 -->  This shell command brings about the situation.
//	<!-- exits 0 or 1 -->           The commands may end with these codes.
//	<!-- not run: REASON -->        The block is left out.
package manualtest
