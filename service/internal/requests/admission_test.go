package requests

import (
	"cmp"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
)

func TestARequestIsAdmittedOrRefusedWithTheMostLastingReason(t *testing.T) {
	codec := sessionCodecOf(7)
	put, read := demandOf(operations.Put{PutRequest: &api.PutRequest{Key: "key"}}, codec), demand{machine: hosting.Store}
	badKey, openSession := demandOf(operations.Put{PutRequest: &api.PutRequest{Key: "\xff"}}, codec), demand{command: []byte{0}}
	inSession := func(id, sequence uint64) demand { return demandOf(putInSession(id, sequence), codec) }
	restoring := conditions{held: apierror.New(protocol.Restoring, "")}
	follower, room := apierror.New(protocol.NotLeader, ""), int64(1<<20-4*len(put.command))
	for name, row := range map[string]struct {
		of   demand
		in   conditions
		want string
	}{
		"a put":                     {of: put},
		"sequence number 0":         {of: inSession(5, 0), want: protocol.BadRequest},
		"a command for the store":   {of: demandOf(operations.Apply{ApplyRequest: &api.ApplyRequest{}}, codec), want: protocol.WrongMachine},
		"a read of another machine": {of: read, in: conditions{machine: hosting.Custom}, want: protocol.WrongMachine},
		"a session of any machine":  {of: openSession, in: conditions{machine: hosting.Custom}},

		"a put with too few voters": {of: put, in: conditions{awaitsVoters: true}, want: protocol.NoLeader},
		"a session with as few":     {of: openSession, in: conditions{awaitsVoters: true}},

		"a put during a restore": {of: put, in: restoring, want: protocol.Restoring},
		"a read during it":       {of: read, in: restoring, want: protocol.Restoring},
		"a bad key during it":    {of: badKey, in: restoring, want: protocol.BadKey},
		"an old session":         {of: inSession(5, 1)},

		"up to the quota": {of: put, in: conditions{quota: 10, stored: 7, grows: true}},
		"beyond it":       {of: put, in: conditions{quota: 10, stored: 8, grows: true}, want: protocol.QuotaExceeded},
		"in the reserve":  {of: put, in: conditions{quota: 10, stored: 80, grows: true, reserved: true}},
		"without growing": {of: put, in: conditions{quota: 10, stored: 8}},
		"without a quota": {of: put, in: conditions{stored: 8, grows: true}},
		"perhaps beyond":  {of: put, in: conditions{quota: 10, stored: 7, pending: 1, grows: true}, want: protocol.Busy},
		"a follower's":    {of: put, in: conditions{quota: 1, grows: true, notLeader: follower}, want: protocol.NotLeader},

		"a leader that closes":   {of: put, in: conditions{closing: true}, want: protocol.Stopped},
		"a follower that closes": {of: put, in: conditions{closing: true, notLeader: follower}, want: protocol.NotLeader},
		"a read while it closes": {of: read, in: conditions{closing: true}},
		"the last pending byte":  {of: put, in: conditions{pending: room}},
		"one more":               {of: put, in: conditions{pending: room + 1}, want: protocol.Busy},
	} {
		row.in.machine, row.in.budgetBytes = cmp.Or(row.in.machine, hosting.Store), 1<<20
		if got, _ := errorinfo.Reason(refusalOf(&row.of, &row.in)); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}
