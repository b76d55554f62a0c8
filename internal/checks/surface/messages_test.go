package surface

import (
	"fmt"
	"go/ast"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/driftless-raft/driftless/api"
)

// describeFile lists the calls, messages and enumerations of a protobuf file.
func describeFile(file protoreflect.FileDescriptor, to Promises) {
	for i := range file.Services().Len() {
		calls := file.Services().Get(i).Methods()
		for i := range calls.Len() {
			call := calls.Get(i)
			stream := map[bool]string{true: "stream "}
			to.Add(string(call.FullName()), fmt.Sprintf("rpc(%s%s) returns (%s%s)",
				stream[call.IsStreamingClient()], call.Input().FullName(), stream[call.IsStreamingServer()], call.Output().FullName()))
		}
	}
	describeMessages(file.Messages(), to)
	describeEnums(file.Enums(), to)
}

func describeMessages(messages protoreflect.MessageDescriptors, to Promises) {
	for i := range messages.Len() {
		message := messages.Get(i)
		to.Add(string(message.FullName()), "message")
		for i := range message.Fields().Len() {
			field := message.Fields().Get(i)
			to.Add(string(field.FullName()), fmt.Sprintf("field %d, %s", field.Number(), kindOf(field)))
		}
		describeMessages(message.Messages(), to)
		describeEnums(message.Enums(), to)
	}
}

func kindOf(field protoreflect.FieldDescriptor) string {
	kind := field.Kind().String()
	if field.Message() != nil {
		kind = string(field.Message().FullName())
	}
	if field.Enum() != nil {
		kind = string(field.Enum().FullName())
	}
	switch choice := field.ContainingOneof(); {
	case field.HasOptionalKeyword():
		return "optional " + kind
	case choice != nil:
		return kind + " in " + string(choice.Name())
	}
	return strings.TrimPrefix(field.Cardinality().String()+" ", "optional ") + kind
}

func describeEnums(enums protoreflect.EnumDescriptors, to Promises) {
	for i := range enums.Len() {
		values := enums.Get(i).Values()
		for j := range values.Len() {
			to.Add(fmt.Sprintf("%s.%s", enums.Get(i).FullName(), values.Get(j).Name()), fmt.Sprintf("value %d", values.Get(j).Number()))
		}
	}
}

// metadata lists which services are registered, and what goes beside messages.
func (r *reader) metadata() {
	r.calls(func(name string, arguments []ast.Expr) {
		service, registers := strings.CutPrefix(name, "Register")
		switch {
		case registers && strings.HasSuffix(service, "Server"):
			r.to.Add("service "+strings.TrimSuffix(service, "Server"), "")
		case name == "ValueFromIncomingContext" && !strings.HasPrefix(r.text(arguments[1]), ":"): // not HTTP/2's own
			r.to.Add("request metadata "+r.text(arguments[1]), "")
		case name == "New" && len(arguments)%2 == 0: // An error of package apierror has pairs after its message.
			for i := 2; i < len(arguments); i += 2 {
				r.to.Add("error metadata "+r.text(arguments[i]), "")
			}
		}
	})
}

func TestGRPCKeepsItsPromises(t *testing.T) {
	m, p := compile(t), Promises{}
	describeFile(api.File_driftless_proto, p)
	newReader(m.read(t, "service"), p).metadata()
	parts, err := os.ReadDir("../../../service/internal")
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range parts {
		newReader(m.read(t, "service/internal/"+part.Name()), p).metadata()
	}
	p.Check(t, "grpc", *update)
}

// Settings of servers have variables, too: those are in the list of settings.
func TestVariablesKeepTheirPromises(t *testing.T) {
	m, p := compile(t), Promises{}
	folders := []string{"client", "internal/contexts", "simtest"}
	commands, err := os.ReadDir("../../../cmd/driftless/internal")
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range commands {
		folders = append(folders, "cmd/driftless/internal/"+one.Name())
	}
	for _, folder := range folders {
		r := newReader(m.read(t, folder), p)
		r.calls(func(name string, arguments []ast.Expr) {
			if name == "Getenv" || name == "LookupEnv" {
				if variable := r.text(arguments[0]); variable != "" {
					p.Add(variable, "")
				}
			}
		})
	}
	p.Check(t, "variables", *update)
}
