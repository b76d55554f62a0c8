package service

import (
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/budget"
)

// Responses that share the store's values
//
// gRPC keeps an encoded response until its client has read it. The standard codec copies the whole response into a
// buffer, so one write of a megabyte would cost a megabyte for each slow watcher. But gRPC also accepts an encoding that
// consists of several pieces, and only reads them. So a long value becomes a piece of its own, which is the store's
// memory, and only the bytes around the value are allocated:
//
//	[ tags, lengths, key ] [ the value, in the store ] [ revision, tags, lengths, next key ] [ the next value ] ...
//
// This is safe because the store never modifies a value. Only the values of an [api.Item] are shared. Other bytes, such
// as the pieces of a backup, may lie in a buffer that their sender reuses.

// sharedTotalBytesMin is how many bytes the long values must have together in a response, because copying a few bytes is
// faster than making pieces.
const sharedTotalBytesMin = 16 << 10

// A sharingCodec produces the same bytes as the standard codec, but does not copy long values. Nor does it use gRPC's
// pool, which gives every response above 32 KiB a buffer of 1 MiB.
type sharingCodec struct{}

// Name implements gRPC's encoding.CodecV2.
func (sharingCodec) Name() string { return grpcproto.Name }

// Unmarshal implements gRPC's encoding.CodecV2.
func (sharingCodec) Unmarshal(data mem.BufferSlice, into any) error {
	message, _ := into.(proto.Message)
	return proto.Unmarshal(data.Materialize(), message)
}

// Marshal implements gRPC's encoding.CodecV2.
func (c sharingCodec) Marshal(message any) (mem.BufferSlice, error) {
	if charged, is := message.(*budget.Result); is {
		pieces, err := c.Marshal(charged.Message)
		if err != nil {
			charged.Marker().Free()
			return nil, err
		}
		return append(pieces, charged.Marker()), nil
	}
	response, _ := message.(proto.Message)
	shared := sharedBytes(response)
	if shared < sharedTotalBytesMin {
		encoded, err := proto.Marshal(response)
		return mem.BufferSlice{mem.SliceBuffer(encoded)}, err
	}
	e := pieceEncoder{open: make([]byte, 0, proto.Size(response)-shared)}
	e.fields(response)
	return append(e.pieces, mem.SliceBuffer(e.open)), e.err
}

// sharedBytes returns the total length of the values that a message can share with the store.
func sharedBytes(message proto.Message) (total int) {
	switch m := message.(type) {
	case *api.Item:
		if len(m.GetValue()) >= budget.SharedValueBytesMin {
			total = len(m.GetValue())
		}
	case *api.GetResponse:
		total = sharedBytes(m.GetItem())
	case *api.RangeResponse:
		for _, item := range m.GetItems() {
			total += sharedBytes(item)
		}
	case *api.WatchResponse:
		for _, event := range m.GetEvents() {
			total += sharedBytes(event.GetItem())
		}
	case *api.PipelineResponse:
		for _, answer := range m.GetAnswers() {
			total += sharedBytes(answer.GetGet()) + sharedBytes(answer.GetRange())
		}
	}
	return total
}

// A pieceEncoder encodes a message in the wire format of Protocol Buffers.
type pieceEncoder struct {
	pieces mem.BufferSlice
	// open holds the bytes that follow the last shared value.
	open []byte
	err  error
}

// fields encodes the fields of a message. The numbers are those of api/driftless.proto, and a test fails if a message
// there gains a field that is missing here.
func (e *pieceEncoder) fields(message proto.Message) {
	switch m := message.(type) {
	case *api.Item:
		e.text(1, m.GetKey())
		e.value(2, m.GetValue())
		e.number(3, m.GetRevision())
		e.number(4, m.GetTtlMs())
	case *api.GetResponse:
		e.flag(1, m.GetFound())
		e.nested(2, m.GetItem())
		e.number(3, m.GetRemainingMs())
	case *api.RangeResponse:
		for _, item := range m.GetItems() {
			e.nested(1, item)
		}
		e.number(2, m.GetRevision())
		e.flag(3, m.GetMore())
		e.number(4, m.GetCluster())
	case *api.Event:
		e.nested(1, m.GetItem())
		e.flag(2, m.GetDeleted())
		e.flag(3, m.GetMore())
	case *api.WatchResponse:
		for _, event := range m.GetEvents() {
			e.nested(1, event)
		}
		e.number(2, m.GetRevision())
		e.number(3, m.GetCluster())
		e.flag(4, m.GetHeartbeats())
		e.number(5, uint64(m.GetMembersChecksum()))
	case *api.Answer:
		if m.GetGet() == nil && m.GetRange() == nil {
			e.standard(m)
			return
		}
		e.number(1, m.GetNumber())
		e.nested(5, m.GetGet())
		e.nested(6, m.GetRange())
	case *api.PipelineResponse:
		for _, answer := range m.GetAnswers() {
			e.nested(1, answer)
		}
		e.standard(&api.PipelineResponse{Cluster: m.GetCluster(), Running: m.GetRunning()})
	}
	// A forwarded response may have fields of a newer release, which proto.Size has counted.
	e.open = append(e.open, message.ProtoReflect().GetUnknown()...)
}

// standard leaves the fields of a message to the standard encoder.
func (e *pieceEncoder) standard(message proto.Message) {
	if e.err == nil {
		e.open, e.err = proto.MarshalOptions{}.MarshalAppend(e.open, message)
	}
}

// nested encodes a field that holds a message, unless the message is a nil pointer.
func (e *pieceEncoder) nested(field protowire.Number, message proto.Message) {
	if message.ProtoReflect().IsValid() {
		e.length(field, proto.Size(message))
		e.fields(message)
	}
}

func (e *pieceEncoder) value(field protowire.Number, value []byte) {
	if len(value) == 0 {
		return
	}
	e.length(field, len(value))
	if len(value) < budget.SharedValueBytesMin {
		e.open = append(e.open, value...)
		return
	}
	e.pieces = append(e.pieces, mem.SliceBuffer(e.open), mem.SliceBuffer(value))
	e.open = e.open[len(e.open):]
}

func (e *pieceEncoder) text(field protowire.Number, text string) {
	if text != "" {
		e.length(field, len(text))
		e.open = append(e.open, text...)
	}
}

// length begins a field whose content has the given number of bytes.
func (e *pieceEncoder) length(field protowire.Number, bytes int) {
	e.open = protowire.AppendTag(e.open, field, protowire.BytesType)
	e.open = protowire.AppendVarint(e.open, uint64(bytes))
}

func (e *pieceEncoder) number(field protowire.Number, number uint64) {
	if number != 0 {
		e.open = protowire.AppendTag(e.open, field, protowire.VarintType)
		e.open = protowire.AppendVarint(e.open, number)
	}
}

func (e *pieceEncoder) flag(field protowire.Number, isSet bool) {
	e.number(field, protowire.EncodeBool(isSet))
}
