package main

import _ "unsafe" // for go:linkname

// The protobuf library varies the spaces in its JSON by a hash of the binary. Any edit, even a new version number, would
// then change the lengths of responses, and with those lengths the runs. So main resets the hash.
//
//go:linkname protobufSeed google.golang.org/protobuf/internal/detrand.randSeed
var protobufSeed uint64
