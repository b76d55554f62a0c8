package requests

import (
	"cmp"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

const (
	// StoreCommandBytes is the length of the store's longest command.
	StoreCommandBytes = hosted.HeaderBytes + kv.KeyBytesMax + kv.ValueBytesMax
	// MessageBytes is the length of the longest message of gRPC, without what [Limits] add.
	MessageBytes = StoreCommandBytes + 8192
)

// Limits are service.Config.CommandBytes and service.Config.ResponseBytes. They are checked before a command is
// proposed and after it is applied, so members with different ones apply the same log.
type Limits struct{ CommandBytes, ResponseBytes int }

// Command returns the most bytes of a command or a question.
func (l Limits) Command() int { return cmp.Or(l.CommandBytes, protocol.ValueBytesMax) }

// Response returns the most bytes of a command's response.
func (l Limits) Response() int { return cmp.Or(l.ResponseBytes, protocol.ResponseBytesMax) }

func (l Limits) answer() int { return cmp.Or(l.ResponseBytes, protocol.ValueBytesMax) }
