package requests

import (
	"context"
	"fmt"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
)

// write replicates a write, and returns its answer once it is applied. Each write takes the same four steps: [demandOf]
// checks and encodes it, [Handler.admit] admits it, the [Proposer] replicates it, and [Handler.answer] converts the
// response. The pipeline takes these steps for many writes at once.
func (h *Handler) write(ctx context.Context, w operations.Write) (*api.Answer, error) {
	cluster, err := h.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	d := demandOf(w, sessionCodecOf(cluster))
	response, err := h.propose(ctx, d, 0)
	if err == nil {
		err = h.checkNotDropped(w.GetSession(), d.command[1:]) // The first byte is the server's.
	}
	if err != nil {
		return nil, err
	}
	return h.answer(w, response)
}

// propose replicates a command if it is admitted. Unless the term is 0, the server must lead in it.
func (h *Handler) propose(ctx context.Context, d demand, term raft.Term) ([]byte, error) {
	if err := h.awaitAdmission(ctx, d); err != nil {
		return nil, err
	}
	defer h.removePending(d.command)
	if err := h.acquire(ctx); err != nil {
		return nil, err
	}
	defer h.release()
	response, err := h.proposer.Propose(ctx, d.command[1:], term) // It adds the server's header itself.
	return response, apierror.Of(err)
}

// ApplyInTerm replicates a command of a leader's own program, which needs no session. Only a refusal by admission is an
// error for clients. Any other error is the server's.
func (h *Handler) ApplyInTerm(ctx context.Context, command []byte, term raft.Term) ([]byte, error) {
	d := demandOf(operations.Apply{ApplyRequest: &api.ApplyRequest{Command: command}}, sessionCodec{})
	if err := h.awaitAdmission(ctx, d); err != nil {
		return nil, err
	}
	defer h.removePending(d.command)
	return h.proposer.Propose(ctx, d.command[1:], term)
}

// checkNotDropped returns an error if the session has not applied a command, because an earlier one had its sequence
// number. The response is then the earlier command's.
func (h *Handler) checkNotDropped(s *api.Session, command []byte) error {
	if s == nil || !h.machine.IsDropped(command) {
		return nil
	}
	reason := protocol.SessionOvertaken
	if !IsEncoded(s.GetId()) { // it may be another cluster's, as in answerOf
		reason = protocol.SessionEnded
	}
	return apierror.New(reason,
		fmt.Sprintf("session %d has another command with the number %d: give each command a higher number, "+
			"and each process its own session", s.GetId(), s.GetSequence()))
}

// answer is [answerOf] within the limit of responses.
func (h *Handler) answer(w operations.Write, response []byte) (*api.Answer, error) {
	answer, err := answerOf(w, response)
	if len(answer.GetApply().GetResponse()) > h.limits.Response() {
		return nil, responseTooLong(h.limits.Response())
	}
	return answer, err
}

func responseTooLong(limit int) error {
	return apierror.New(protocol.ResponseTooLong,
		fmt.Sprintf("the command was applied, but its response has more than %d bytes", limit))
}
