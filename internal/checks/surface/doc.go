// Package surface keeps what the project promises to programs outside of this repository.
//
// All of it is listed, a line a promise: what packages export, commands and their flags,
// settings, HTTP routes, gRPC, metrics, events of the log, reasons of errors and the chart's
// values. Tests write the lists anew from the code, and compare:
//
//   - what a release had is in released/VERSION, and never changes. The test fails if a line of
//     it is gone, or means something else.
//
//   - what came since is in next, and is written by
//
//     go generate ./internal/checks/surface
//
//     The test fails until a new line is there: it will have to be kept.
//
// A line is a name and, behind an equals sign, what it means to a program. Behind a semicolon
// stands what a program has to respect: a limit, a flag that must be given, a method that an
// interface asks for. This may be loosened or dropped, but not tightened or added. Everything
// else stays as it is. If a change can harm no program nevertheless, such as a longer default
// timeout, write the line as it is now into next by hand, and say why in the commit.
//
// A released interface or gRPC service never gains a method, since programs implement them, if
// only as fakes in tests. No line in next excuses that. New calls go into a new service.
//
// The comment of each package ends with a sentence that says what importing it leads to: see
// [Stable] and [Own]. Every package that can be imported promises all of its names.
//
// A release moves the files of next to released/VERSION.
//
// Programs as they were written for a release are in testdata/VERSION, and are compiled and run
// with the packages of today: the examples of that time, and others that use the store through
// each of its ports. They print nothing that is said to people, which may be said better.
// These programs and the list of the module adapters are checked only with -tags slow.
package surface

//go:generate go test -tags slow ../../../admin ../../../cmd/driftless ../../../service/internal/apierror . -run Promises$ -update
