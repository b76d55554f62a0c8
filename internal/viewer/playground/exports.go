//go:build wasip1

package main

import (
	"encoding/json"
	"unsafe"
)

// shared holds the current request and answer, which JavaScript accesses
// directly.
var shared struct {
	request []byte
	answer  []byte
	game    game
}

// allocateRequest allocates the request buffer and returns its address.
//
//go:wasmexport allocateRequest
func allocateRequest(bytes uint32) unsafe.Pointer {
	shared.request = make([]byte, bytes+1)[:bytes]
	return unsafe.Pointer(unsafe.SliceData(shared.request))
}

// handleRequest answers the request, and returns how many bytes the answer has.
//
//go:wasmexport handleRequest
func handleRequest() uint32 {
	var r request
	if err := json.Unmarshal(shared.request, &r); err != nil {
		shared.answer = errorLine(err)
	} else {
		shared.answer = shared.game.answer(&r)
	}
	return uint32(len(shared.answer))
}

// answerAddress returns the answer's address, which is valid until the next
// request.
//
//go:wasmexport answerAddress
func answerAddress() unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(shared.answer)) }
