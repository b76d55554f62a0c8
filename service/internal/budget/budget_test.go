package budget

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
)

func TestTheMemoryIsTheLeastOfTheLimitsThatAreKnown(t *testing.T) {
	provider := func(limit uint64, err error) func() (uint64, error) {
		return func() (uint64, error) { return limit, err }
	}
	if got := leastMemory(100, provider(0, nil), provider(1, errors.ErrUnsupported), provider(50, nil), provider(70, nil)); got != 50 {
		t.Errorf("got %d, want 50", got)
	}
}

func TestRequestsOfAnySizeLeaveRoomForOneOfHalfThatSize(t *testing.T) {
	for length := 1 << 20; length >= 64; length = length * 2 / 3 {
		b := New(512<<20, 1<<20, nil)
		for b.Charge(Cost(length, 0)) {
		}
		if fits := b.Charge(Cost(length/2, 0)); !fits || b.Used() > b.Limit() || b.Used() < b.Limit()/4*3 {
			t.Errorf("after requests of %d bytes: a smaller one fits: %v, want true; %d of %d bytes are used", length, fits, b.Used(), b.Limit())
		}
	}
}

func TestTheLongestRequestFitsIntoTheBudgetOfAnyMemory(t *testing.T) {
	for _, length := range []int{protocol.ValueBytesMax, protocol.CommandLimitMax} {
		if b := New(1, length, nil); !b.Charge(Cost(length, 0)) || !b.Charge(Cost(0, partsMax/2)) {
			t.Errorf("a request of %d bytes is refused by an empty budget of %d", length, b.Limit())
		}
	}
}

func TestNoTypeOfRequestContainsItself(t *testing.T) {
	var visit func(path []protoreflect.MessageDescriptor)
	visit = func(path []protoreflect.MessageDescriptor) {
		fields := path[len(path)-1].Fields()
		for i := range fields.Len() {
			if nested := fields.Get(i).Message(); slices.Contains(path, nested) {
				t.Fatalf("%s contains itself, so countParts needs a limit on its depth", nested.FullName())
			} else if nested != nil {
				visit(append(path, nested))
			}
		}
	}
	services := new(api.PutRequest).ProtoReflect().Descriptor().ParentFile().Services()
	for i := range services.Len() {
		for j := range services.Get(i).Methods().Len() {
			visit([]protoreflect.MessageDescriptor{services.Get(i).Methods().Get(j).Input()})
		}
	}
}

func FuzzSkimmingAgreesWithDecoding(f *testing.F) {
	for _, questions := range [][]*api.Question{
		nil,
		{{}, {Number: 1 << 60, TimeoutMs: 5}, {}},
		{{Number: 7, Request: &api.Question_Put{Put: &api.PutRequest{Key: "k", Value: make([]byte, 300)}}}, {Number: 8}},
		{{Number: 9, Request: &api.Question_Transact{Transact: &api.TransactRequest{Changes: []*api.Change{{}, {Key: "a"}}}}}},
	} {
		data, _ := proto.Marshal(&api.PipelineRequest{Questions: questions, Cluster: 3, Cancelled: []uint64{1}})
		f.Add(data)
	}
	f.Add([]byte{1<<3 | 2, 4, 5<<3 | 2, 0, 1 << 3, 42}) // The number comes after the request.
	f.Fuzz(func(t *testing.T, data []byte) {
		var decoded api.PipelineRequest
		parts := countParts(data, decoded.ProtoReflect().Descriptor())
		numbers, err := skimNumbers(bytes.NewReader(data))
		if proto.Unmarshal(data, &decoded) != nil {
			return
		}
		var want []uint64
		hasUnknown, decodedParts := false, -1
		_ = protorange.Range(decoded.ProtoReflect(), func(at protopath.Values) error {
			if part, is := at.Index(-1).Value.Interface().(protoreflect.Message); is {
				hasUnknown, decodedParts = hasUnknown || len(part.GetUnknown()) > 0, decodedParts+1
			}
			return nil
		})
		for _, question := range decoded.GetQuestions() {
			want = append(want, question.GetNumber())
		}
		// A part that is repeated in the encoding is decoded only once.
		if parts < decodedParts {
			t.Errorf("got %d parts, want at least %d", parts, decodedParts)
		}
		// An unknown field may be a group, which no client sends.
		if err != nil && !hasUnknown || err == nil && !slices.Equal(numbers, want) {
			t.Errorf("got the numbers %v and %v, want %v", numbers, err, want)
		}
	})
}

func TestTheFlightRecorderLearnsOfEachResultThatDoesNotFit(t *testing.T) {
	var causes []recording.Kind
	b := New(1, 1<<20, func(why recording.Kind) { causes = append(causes, why) })
	result := &api.QueryResponse{Answer: make([]byte, 1<<20)}
	for {
		if _, err := b.ChargeResult(result); err != nil {
			break
		}
	}
	if want := []recording.Kind{recording.Overload}; !slices.Equal(causes, want) {
		t.Errorf("got the causes %v, want %v", causes, want)
	}
}
