package budget

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// gRPC's RecvMsg reads a whole message and decodes it, and offers no step between the length and the body. So this file
// reads the messages itself, from the stream below RecvMsg. A message is a byte that says whether it is compressed, four
// bytes of length, and the body.

// A byteStream is the part of gRPC's [grpc.ServerTransportStream] that gives the bytes of the requests. gRPC does not
// promise these methods. A release without them would read the messages itself, outside of the budget, and the tests
// of the budget would fail.
type byteStream interface {
	// ReadMessageHeader fills its argument, with any part of a message.
	ReadMessageHeader(into []byte) error
	// RecvCompress names the compressor of the requests.
	RecvCompress() string
}

// A body reads one message of a stream.
type body struct {
	stream byteStream
	left   int
}

// Read implements [io.Reader].
func (b *body) Read(into []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	count := min(len(into), b.left)
	if err := b.stream.ReadMessageHeader(into[:count]); errors.Is(err, io.EOF) {
		return 0, io.ErrUnexpectedEOF
	} else if err != nil {
		return 0, err
	}
	b.left -= count
	return count, nil
}

// partsMax limits the messages that are nested in a request, because each takes a hundred times its two bytes once it is
// decoded. A transaction has at most 256, and the Go client puts fewer into a message of its pipeline.
const partsMax = 32 << 10

var errTooManyParts = apierror.New(protocol.BadRequest, fmt.Sprintf("nothing was done: the request has more than %d parts, "+
	"but a transaction may have %d conditions and as many changes", partsMax, protocol.TransactionPartsMax))

// A refusedBatchError says that a message of a pipeline was skipped. The stream can go on.
type refusedBatchError struct {
	error
	// numbers are those of the requests in the message.
	numbers []uint64
}

// receive decodes the next message of a stream. It returns what it has charged, which the caller must release even
// after an error. The error is [io.EOF] if the client has closed its side of the stream.
func (g *GRPC) receive(ctx context.Context, stream byteStream, into proto.Message) (charged int64, _ error) {
	length, from, err := g.nextMessage(stream)
	if err != nil {
		return 0, err
	}
	var data []byte
	// The extra byte is room for the read that finds the end. Only a compressed message needs more than one pass.
	for room := length + 1; len(data) == cap(data); room = min(2*room, g.LengthMax+1) {
		if len(data) > g.LengthMax {
			return charged, g.tooLong(len(data))
		}
		more := Cost(room-1, 0) - charged
		if !g.Budget.Charge(more) {
			return charged, g.refuse(ctx, into, io.MultiReader(bytes.NewReader(data), from), ErrExhausted)
		}
		charged += more
		data, err = fill(append(make([]byte, 0, room), data...), from)
		if err != nil {
			return charged, err
		}
	}
	// Counting takes as long as decoding, and a short message can't have many more parts than the limit.
	if len(data) > 3*partsMax && countParts(data, into.ProtoReflect().Descriptor()) > partsMax {
		return charged, g.refuse(ctx, into, bytes.NewReader(data), errTooManyParts)
	}
	if err := proto.Unmarshal(data, into); err != nil {
		return charged, status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %v", err)
	}
	more := Cost(0, pipelinedParts(into))
	if !g.Budget.Charge(more) {
		return charged, g.refuse(ctx, into, bytes.NewReader(data), ErrExhausted)
	}
	return charged + more, nil
}

// requestParts is how many parts a request in a pipeline usually has: the request, its operation and its session.
const requestParts = 3

// pipelinedParts returns about how many parts the requests in a message of a pipeline have, and at most [partsMax]. Any other
// message has a call of its own, and the limit on calls allows for its parts.
func pipelinedParts(message proto.Message) (parts int) {
	batch, _ := message.(*api.PipelineRequest)
	for _, request := range batch.GetQuestions() {
		parts += requestParts + len(request.GetTransact().GetConditions()) + len(request.GetTransact().GetChanges())
	}
	return min(parts, partsMax)
}

// nextMessage waits for the next message, and returns its length on the wire, and a reader of its uncompressed bytes.
func (g *GRPC) nextMessage(stream byteStream) (int, io.Reader, error) {
	var prefix [5]byte
	if err := stream.ReadMessageHeader(prefix[:]); err != nil {
		return 0, nil, err
	}
	length := int(min(binary.BigEndian.Uint32(prefix[1:]), 1<<31-1))
	if length > g.LengthMax {
		return 0, nil, g.tooLong(length)
	}
	plain := &body{stream: stream, left: length}
	if prefix[0] == 0 {
		return length, plain, nil
	}
	compressor := encoding.GetCompressor(stream.RecvCompress())
	if compressor == nil {
		return 0, nil, status.Error(codes.Internal, "a message is compressed, but its call names no compressor")
	}
	inflated, err := compressor.Decompress(plain)
	return length, io.LimitReader(inflated, int64(g.LengthMax)+1), err
}

// tooLong returns gRPC's own error, from whose text a forwarding server learns which message was too long.
func (g *GRPC) tooLong(length int) error {
	return status.Errorf(codes.ResourceExhausted, "grpc: received message larger than max (%d vs. %d)", length, g.LengthMax)
}

// fill appends to data until its capacity is used up, or the reader has ended.
func fill(data []byte, from io.Reader) ([]byte, error) {
	for len(data) < cap(data) {
		count, err := from.Read(data[len(data):cap(data)])
		data = data[:len(data)+count]
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
	}
	return data, nil
}

// refuse returns the error for a message that is not decoded. The end of a call makes gRPC drop the rest of its message.
// But a pipeline also carries other requests, so only the requests in this message are refused.
func (g *GRPC) refuse(ctx context.Context, into proto.Message, from io.Reader, why error) error {
	_, goesOn := into.(*api.PipelineRequest)
	if errors.Is(why, ErrExhausted) {
		g.Causes.Note(recording.Overload)
		goesOn = !port.DismissUploader(ctx) && goesOn
	}
	if !goesOn {
		return why
	}
	numbers, err := skimNumbers(from)
	if err != nil {
		return err
	}
	return &refusedBatchError{why, numbers}
}
