package service

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/driftless-raft/driftless/api"
)

// fill sets most fields of a message at random. It finds the fields by reflection, and so also sets those that the API
// gains later.
func fill(message protoreflect.Message, random *rand.Rand) {
	if random.IntN(4) == 0 {
		const newerField = 1000
		message.SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, newerField, protowire.VarintType), random.Uint64()))
	}
	fields := message.Descriptor().Fields()
	for _, i := range random.Perm(fields.Len()) { // The last field that is set wins a oneof.
		field := fields.Get(i)
		switch {
		case random.IntN(4) == 0:
		case field.IsList():
			list := message.Mutable(field).List()
			for range random.IntN(5) {
				list.Append(randomValue(list.NewElement(), random))
			}
		default:
			message.Set(field, randomValue(message.NewField(field), random))
		}
	}
}

// randomValue returns a value of the same type as empty.
func randomValue(empty protoreflect.Value, random *rand.Rand) protoreflect.Value {
	number := random.Uint64() >> random.IntN(65)
	text := bytes.Repeat([]byte{'a' + byte(number%26)}, random.IntN(1<<random.IntN(17)))
	switch typed := empty.Interface().(type) {
	case protoreflect.Message:
		fill(typed, random)
		return empty
	case bool:
		return protoreflect.ValueOf(number%2 == 1)
	case uint32:
		return protoreflect.ValueOf(uint32(number))
	case uint64:
		return protoreflect.ValueOf(number)
	case string:
		return protoreflect.ValueOf(string(text))
	case []byte:
		return protoreflect.ValueOf(text)
	}
	panic(fmt.Sprintf("randomValue needs a case for %T", empty.Interface()))
}

func FuzzResponsesAreEncodedAsTheStandardEncoderDoes(f *testing.F) {
	for seed := range uint64(20) {
		f.Add(seed)
	}
	codec := sharingCodec{}
	f.Fuzz(func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		for range 20 {
			for _, response := range []proto.Message{
				&api.GetResponse{}, &api.RangeResponse{}, &api.WatchResponse{}, &api.PipelineResponse{},
			} {
				fill(response.ProtoReflect(), random)
				got, err := codec.Marshal(response)
				want, _ := proto.Marshal(response)
				if err != nil || !bytes.Equal(got.Materialize(), want) {
					t.Fatalf("%T: got %d bytes (%v), want %d:\n%.200x\n%.200x", response, got.Len(), err, len(want), got.Materialize(), want)
				}
			}
		}
	})
}

func TestALongResponseGetsABufferOfItsOwnSize(t *testing.T) {
	codec := sharingCodec{}
	encoded, err := codec.Marshal(&api.PutRequest{Value: make([]byte, 33<<10)})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := cap(encoded[0].ReadOnlyData()), encoded.Len(); got != want {
		t.Errorf("got a buffer of %d bytes, want %d", got, want)
	}
}

func BenchmarkEncodingAResponse(b *testing.B) {
	standard := encoding.GetCodecV2(grpcproto.Name)
	for _, shape := range [][2]int{{1, 100}, {64, 100}, {1, 4096}, {64, 512}, {64, 4096}, {1, 1 << 20}} {
		response := &api.PipelineResponse{Cluster: 7}
		for range shape[0] {
			got := &api.GetResponse{Found: true, Item: &api.Item{Key: "some/key", Value: make([]byte, shape[1]), Revision: 9}}
			response.Answers = append(response.Answers, &api.Answer{Number: 1, Response: &api.Answer_Get{Get: got}})
		}
		for _, codec := range []encoding.CodecV2{standard, sharingCodec{}} {
			b.Run(fmt.Sprintf("%dx%d/%T", shape[0], shape[1], codec), func(b *testing.B) {
				for b.Loop() {
					encoded, _ := codec.Marshal(response)
					encoded.Free()
				}
			})
		}
	}
}
