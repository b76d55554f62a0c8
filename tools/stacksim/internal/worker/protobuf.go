package main

import _ "unsafe" // for go:linkname

// protobufSeed is the variable from which the protobuf library decides where to add spaces to its JSON output. The library
// initializes the variable with a hash of the binary, so any edit to the code could change the lengths of responses, and thereby
// the course of a run. To prevent that, main sets the variable to 0.
//
//go:linkname protobufSeed google.golang.org/protobuf/internal/detrand.randSeed
var protobufSeed uint64
