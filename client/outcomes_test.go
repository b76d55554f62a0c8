package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// A scripted server opens sessions, and answers each put with what a function returns: nil for no answer.
type scripted struct {
	api.UnimplementedKeyValueServer
	put func(*api.PutRequest) *api.Answer
}

func (s scripted) Pipeline(stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]) error {
	for {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, q := range request.GetQuestions() {
			answer := &api.Answer{Response: &api.Answer_OpenSession{OpenSession: &api.OpenSessionResponse{Id: 1}}}
			if q.GetPut() != nil {
				if answer = s.put(q.GetPut()); answer == nil {
					continue
				}
			}
			answer.Number = q.GetNumber()
			if err := stream.Send(&api.PipelineResponse{Answers: []*api.Answer{answer}}); err != nil {
				return err
			}
		}
	}
}

func clientOfScript(t *testing.T, put func(*api.PutRequest) *api.Answer) *client.Client {
	t.Helper()
	address := serve(t, func(s *grpc.Server, _ string) { api.RegisterKeyValueServer(s, scripted{put: put}) })
	return newClient(t, &client.Config{Servers: []string{address}})
}

// refusal returns an answer with a reason, and without a pause for another attempt.
func refusal(t *testing.T, reason string) *api.Answer {
	t.Helper()
	refused, err := status.New(codes.Unknown, reason).WithDetails(&errdetails.ErrorInfo{Domain: "driftless", Reason: reason})
	encoded, encodeErr := proto.Marshal(refused.Proto())
	if err := errors.Join(err, encodeErr); err != nil {
		t.Error(err)
	}
	return &api.Answer{Response: &api.Answer_Error{Error: encoded}}
}

func TestAChangeIsRepeatedUnchangedAndItsOutcomeStaysUnknown(t *testing.T) {
	t.Parallel()
	for _, last := range []string{"QUOTA_EXCEEDED", "SESSION_ENDED"} {
		var first *api.Session
		c := clientOfScript(t, func(put *api.PutRequest) *api.Answer {
			switch {
			case first == nil:
				first = put.GetSession()
				return refusal(t, "OUTCOME_UNKNOWN")
			case !proto.Equal(put.GetSession(), first):
				t.Errorf("a put of %v is repeated as %v, and may be applied twice", first, put.GetSession())
				return refusal(t, "INTERNAL")
			}
			return refusal(t, last)
		})
		_, err := c.Put(t.Context(), "key", nil)
		if failure, is := errors.AsType[*client.Error](err); !is || !failure.Unknown || failure.Reason != last {
			t.Errorf("after OUTCOME_UNKNOWN and %s: %v", last, err)
		}
	}
}

func TestAChangeThatIsCancelledAfterItWasSentHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := clientOfScript(t, func(*api.PutRequest) *api.Answer {
		cancel()
		return nil
	})
	_, err := c.Put(ctx, "key", nil)
	if failure, is := errors.AsType[*client.Error](err); !is || !failure.Unknown {
		t.Error(err)
	}
	if _, _, calls := c.InUse(); calls != 0 { // its timeout would end it before the test does
		t.Errorf("%d calls wait", calls)
	}
}

func TestConcurrentCallersGetTheirOwnAnswers(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		var callers sync.WaitGroup
		for caller := range 32 {
			callers.Go(func() {
				for i := range 10 {
					key := fmt.Sprint(caller, "/", i)
					revision, err := c.Put(t.Context(), key, []byte(key))
					item, _, getErr := c.Get(t.Context(), key, client.Linearizable)
					if err := errors.Join(err, getErr); err != nil || string(item.Value) != key || item.Revision != revision {
						t.Errorf("%s was put at revision %d, and is read as %q at %d, %v", key, revision, item.Value, item.Revision, err)
						return
					}
				}
			})
		}
		callers.Wait()
	})
}
