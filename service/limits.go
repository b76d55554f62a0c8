package service

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// limits are [Config.CommandBytes] and [Config.ResponseBytes]. They are checked before a command is proposed and after it
// is applied, so members with different ones apply the same log.
type limits struct{ commandBytes, responseBytes int }

func (l limits) command() int { return cmp.Or(l.commandBytes, protocol.ValueBytesMax) }

func (l limits) response() int { return cmp.Or(l.responseBytes, protocol.ResponseBytesMax) }

func (l limits) answer() int { return cmp.Or(l.responseBytes, protocol.ValueBytesMax) }

func (c *Config) checkLimits() error {
	const tooLarge = "service: Config.%s is %d, and must be from 0 to %d"
	switch segment := int(c.Server.Storage.SegmentBytes); {
	case c.Machine == nil && (c.CommandBytes != 0 || c.ResponseBytes != 0 || c.Query != nil):
		return errors.New("service: Config.Query, CommandBytes and ResponseBytes need Config.Machine")
	case c.CommandBytes < 0 || c.CommandBytes > protocol.CommandLimitMax:
		return fmt.Errorf(tooLarge, "CommandBytes", c.CommandBytes, protocol.CommandLimitMax)
	case c.ResponseBytes < 0 || c.ResponseBytes > protocol.ResponseLimitMax:
		return fmt.Errorf(tooLarge, "ResponseBytes", c.ResponseBytes, protocol.ResponseLimitMax)
	case segment != 0 && c.CommandBytes > segment/4*3:
		return fmt.Errorf(tooLarge+": raise Server.Storage.SegmentBytes", "CommandBytes", c.CommandBytes, segment/4*3)
	}
	return nil
}

// setCommandBytes sets the server's limit. Releases before 0.9.0 ignore what a program puts there, and could not follow
// a leader that did not.
func (c *Config) setCommandBytes() {
	if c.Server.CommandBytes != 0 {
		c.notices = append(c.notices, "a service ignores Config.Server.CommandBytes: set Config.CommandBytes")
	}
	c.Server.CommandBytes = max(commandBytes, headerBytes+c.CommandBytes)
}

// answer is [answerOf] within the limit of responses.
func (h *host) answer(w write, response []byte) (*api.Answer, error) {
	answer, err := answerOf(w, response)
	if len(answer.GetApply().GetResponse()) > h.limits.response() {
		return nil, responseTooLong(h.limits.response())
	}
	return answer, err
}

func responseTooLong(limit int) error {
	return refuse(protocol.ResponseTooLong, fmt.Sprintf("the command was applied, but its response has more than %d bytes", limit))
}
