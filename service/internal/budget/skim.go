package budget

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// The functions in this file look at a message in the wire format of Protocol Buffers, without the memory that decoding
// it would take.

// countParts returns how many messages are nested in an encoded message, at any depth. It stops at an invalid field,
// which the decoder then reports. No type of request contains itself, so the depth is small.
func countParts(data []byte, of protoreflect.MessageDescriptor) (parts int) {
	for len(data) > 0 {
		number, kind, tagBytes := protowire.ConsumeTag(data)
		if tagBytes < 0 {
			break
		}
		data = data[tagBytes:]
		valueBytes := protowire.ConsumeFieldValue(number, kind, data)
		if valueBytes < 0 {
			break
		}
		if kind == protowire.BytesType {
			if field := of.Fields().ByNumber(number); field != nil && field.Message() != nil {
				nested, _ := protowire.ConsumeBytes(data)
				parts += 1 + countParts(nested, field.Message())
			}
		}
		data = data[valueBytes:]
	}
	return parts
}

// These are the fields PipelineRequest.questions and Question.number of api/driftless.proto.
const questionsField, numberField = 1, 1

var errNotSkimmed = apierror.New(protocol.BadRequest, "a message of the pipeline is invalid, or has too many requests")

// skimNumbers reads an encoded PipelineRequest to its end, and keeps only the numbers of its requests.
func skimNumbers(from io.Reader) (numbers []uint64, _ error) {
	s := &skimmer{Reader: bufio.NewReaderSize(from, 64)}
	// Nested fields need no recursion, because the fields of a request simply follow its length.
	for requestEnd := 0; len(numbers) <= partsMax; {
		isInRequest := s.position < requestEnd
		tag, err := binary.ReadUvarint(s)
		if errors.Is(err, io.EOF) && s.position >= requestEnd {
			return numbers, nil
		}
		field, kind := protowire.DecodeTag(tag)
		value, ok := s.value(kind)
		switch {
		case err != nil || !ok:
			return nil, errNotSkimmed
		case !isInRequest && field == questionsField && kind == protowire.BytesType:
			numbers, requestEnd = append(numbers, 0), s.position+int(value)
		case isInRequest && field == numberField && kind == protowire.VarintType:
			numbers[len(numbers)-1] = value
		case kind == protowire.BytesType && !s.skip(int(value)):
			return nil, errNotSkimmed
		}
	}
	return nil, errNotSkimmed
}

// A skimmer reads a message, and knows how far it has come.
type skimmer struct {
	*bufio.Reader
	position int
}

// ReadByte implements [io.ByteReader].
func (s *skimmer) ReadByte() (byte, error) {
	s.position++
	return s.Reader.ReadByte()
}

// value reads what follows a tag: a number, or the length of the bytes that come next.
func (s *skimmer) value(kind protowire.Type) (_ uint64, ok bool) {
	switch kind {
	case protowire.VarintType, protowire.BytesType:
		value, err := binary.ReadUvarint(s)
		return value, err == nil && (kind == protowire.VarintType || value < 1<<30)
	case protowire.Fixed32Type:
		return 0, s.skip(4)
	case protowire.Fixed64Type:
		return 0, s.skip(8)
	default:
		return 0, false
	}
}

func (s *skimmer) skip(bytes int) bool {
	s.position += bytes
	_, err := io.CopyN(io.Discard, s.Reader, int64(bytes))
	return err == nil
}
