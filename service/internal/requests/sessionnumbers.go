package requests

import (
	"context"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// In the replicated table a session's ID is the index of the log entry that opened it. A client may outlive its
// cluster, and in the next cluster the same index can be another client's session. So clients get an encoded number,
// which only one cluster decodes into the index. The table itself is as it was in 0.6.0, so that members of both
// versions can apply one log.
//
//   - The number is the index XOR the cluster's mask, and lies between 2^52 and 2^53: JavaScript's numbers hold it.
//     Within a cluster, different indexes have different numbers.
//   - Another cluster decodes it into an index that is random, up to 2^52. A table holds up to 2^16 sessions, so the
//     chance that it is one of them is 2^-36 at most.
//   - In the table, the sequence numbers of such a session have [encodedSequence] set.
//
// A number below 2^52 is an unencoded index, as 0.6.0 assigns it. Newer servers do the same below feature level 2,
// because members may go back to 0.6.0. Such a session keeps working for good. An unencoded number of another cluster can
// be mistaken only for a session whose number is unencoded, too: the sequence numbers of any other session are higher in
// the table, and the command is refused.
const (
	encodedSession  = 1 << 52
	encodedSequence = 1 << 63
)

// A sessionCodec converts between the session numbers of a cluster's clients and the indexes in its table.
type sessionCodec struct{ mask uint64 }

// sessionCodecOf returns the codec of a cluster. Cluster IDs ought to be random, but small numbers are spread as well
// (the finalizer of SplitMix64).
func sessionCodecOf(cluster uint64) sessionCodec {
	cluster = (cluster ^ cluster>>30) * 0xbf58476d1ce4e5b9
	cluster = (cluster ^ cluster>>27) * 0x94d049bb133111eb
	return sessionCodec{(cluster^cluster>>31)%encodedSession | encodedSession}
}

// encode returns the client's number of the session that an entry opened.
func (c sessionCodec) encode(index uint64) uint64 { return index ^ c.mask }

// IsEncoded reports whether the number of a session names its cluster.
func IsEncoded(number uint64) bool { return number/encodedSession == 1 }

// decode converts a client's session and sequence number into those of the table.
func (c sessionCodec) decode(s *api.Session) (index, sequence uint64, err error) {
	switch {
	case s.GetSequence() == 0 || s.GetSequence() >= encodedSequence:
		return 0, 0, apierror.New(protocol.BadRequest,
			fmt.Sprintf("the sequence numbers of a session's commands are 1 to 2^63-1, not %d", s.GetSequence()))
	case !IsEncoded(s.GetId()):
		return s.GetId(), s.GetSequence(), nil
	}
	return s.GetId() ^ c.mask, s.GetSequence() | encodedSequence, nil
}

// OpenSession implements [api.KeyValueServer].
func (h *Handler) OpenSession(ctx context.Context, _ *api.OpenSessionRequest) (*api.OpenSessionResponse, error) {
	command := make([]byte, 2+session.OpenBytes)
	command[1] = hosted.SessionCommand
	session.PutOpen(command[2:])
	response, err := h.propose(ctx, demand{command: command}, 0)
	if err != nil {
		return nil, err
	}
	status, index, _ := session.ParseResponse(response)
	if status != session.Opened {
		return nil, apierror.New(protocol.Internal, "no session was opened: "+status.String())
	}
	now, err := h.server.Status(ctx)
	if err != nil {
		return nil, apierror.Of(err)
	}
	if h.ownHold() != nil { // all initial members know encoded numbers
		now.Release = protocol.SessionNumbersFeatureLevel
	}
	return &api.OpenSessionResponse{Id: sessionNumber(&now, index)}, nil
}

// sessionNumber returns the number by which a client refers to the session that an entry opened: encoded, or the index
// itself as long as a member may go back to 0.6.0. A new cluster opens its first sessions before its first release is
// in force.
func sessionNumber(now *server.Status, index uint64) uint64 {
	older := func(m server.MemberStatus) bool {
		return m.NewestRelease > 0 && m.NewestRelease < protocol.SessionNumbersFeatureLevel
	}
	if now.Release >= protocol.SessionNumbersFeatureLevel || now.FirstLeader && !slices.ContainsFunc(now.Members, older) {
		return sessionCodecOf(now.Identity.Cluster).encode(index)
	}
	return index
}
