package main

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// messages reads the gRPC schema of the key-value service through server reflection. It returns the parts of the schema
// that generated clients rely on: the methods with their types, the enum values, and the fields with their numbers and
// types.
func messages(ctx context.Context, connection grpc.ClientConnInterface) (*outcome, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := reflection.NewServerReflectionClient(connection).ServerReflectionInfo(ctx)
	if err != nil {
		return nil, err
	}
	ask := &reflection.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: "driftless.v1.KeyValue"}
	if err := stream.Send(&reflection.ServerReflectionRequest{MessageRequest: ask}); err != nil {
		return nil, err
	}
	answer, err := stream.Recv()
	if err != nil {
		return nil, err
	}
	known := map[string]any{}
	for _, text := range answer.GetFileDescriptorResponse().GetFileDescriptorProto() {
		file := &descriptorpb.FileDescriptorProto{}
		if err := proto.Unmarshal(text, file); err != nil {
			return nil, err
		}
		describe(file, known)
	}
	return &outcome{name: "RPC", answers: []any{known}}, nil
}

// describe adds a proto file's methods, enum values and fields to known.
func describe(file *descriptorpb.FileDescriptorProto, known map[string]any) {
	for _, service := range file.GetService() {
		for _, m := range service.GetMethod() {
			known[service.GetName()+"."+m.GetName()] = fmt.Sprintf("%s (stream: %t) returns %s (stream: %t)",
				m.GetInputType(), m.GetClientStreaming(), m.GetOutputType(), m.GetServerStreaming())
		}
	}
	enumerate := func(within string, enums []*descriptorpb.EnumDescriptorProto) {
		for _, enum := range enums {
			for _, value := range enum.GetValue() {
				known[within+enum.GetName()+"."+value.GetName()] = float64(value.GetNumber())
			}
		}
	}
	enumerate("", file.GetEnumType())
	for _, message := range file.GetMessageType() {
		enumerate(message.GetName()+".", message.GetEnumType())
		for _, field := range message.GetField() {
			kind := strings.ToLower(strings.TrimPrefix(field.GetType().String(), "TYPE_")) + field.GetTypeName()
			repeated := field.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED
			known[message.GetName()+"."+field.GetName()] = fmt.Sprintf("field %d: %s (repeated: %t)", field.GetNumber(), kind, repeated)
		}
	}
}
