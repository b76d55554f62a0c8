package requests

import (
	"cmp"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

const (
	// StoreCommandBytes is the length of the key-value store's longest command, including its headers.
	StoreCommandBytes = hosted.HeaderBytes + kv.KeyBytesMax + kv.ValueBytesMax
	// MessageBytes is the size limit of a gRPC message, before any larger [Limits] are added to it.
	MessageBytes = StoreCommandBytes + 8192
)

// Limits holds service.Config.CommandBytes and service.Config.ResponseBytes, the size limits of a custom state machine.
// 0 selects the default. The limits are checked before a command is proposed and after it is applied, so members with
// different limits apply the same log.
type Limits struct{ CommandBytes, ResponseBytes int }

// Command returns the size limit of a command or a query in bytes, which is 1 MiB by default.
func (l Limits) Command() int { return cmp.Or(l.CommandBytes, protocol.ValueBytesMax) }

// Response returns the size limit of a command's response in bytes, which is 8 KiB by default.
func (l Limits) Response() int { return cmp.Or(l.ResponseBytes, protocol.ResponseBytesMax) }

// answer returns the size limit of a query's result in bytes, which is 1 MiB by default.
func (l Limits) answer() int { return cmp.Or(l.ResponseBytes, protocol.ValueBytesMax) }
