package typed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/client"
)

func TestACommandThatJSONWouldChangeIsNotSent(t *testing.T) {
	for command, changed := range map[string]bool{
		"M\xfcller": true, "\\\xfc": true, "cut \xc3": true, "Müller": false, "\ufffd": false, `\ufffd`: false, `\\ufffd`: false,
	} {
		sent := false
		_, err := call[int](map[string]int{command: 1}, func([]byte) ([]byte, error) { sent = true; return []byte(`{"result":0}`), nil })
		if refused := err != nil && strings.Contains(err.Error(), "nothing was sent"); refused != changed || sent == changed {
			t.Errorf("%q: sent %v, error %v", command, sent, err)
		}
	}
}

func TestACommandIsEncodedByTheMethodsOfItsPointer(t *testing.T) {
	type price struct{ Cents big.Int }
	for want, command := range map[string]any{`{"Cents":700}`: price{*big.NewInt(700)}, `{"Cents":0}`: &price{}, "null": nil} {
		var sent string
		_, err := call[int](command, func(encoded []byte) ([]byte, error) { sent = string(encoded); return []byte(`{"result":0}`), nil })
		if err != nil || sent != want {
			t.Errorf("sent %s, want %s; error %v", sent, want, err)
		}
	}
}

func TestACommandIsSentOnlyIfItWouldBeDecodedAsItself(t *testing.T) {
	type hidden struct{ cents int }
	for _, test := range []struct {
		command any
		sent    bool
	}{
		{hidden{700}, false},
		{map[string]any{"Price": hidden{700}}, false},
		{map[string]any{"Price": *big.NewInt(700)}, false},
		{map[string]any{"Name": "M\xfc"}, false},
		{map[string]any{"ID": int64(1<<53 + 1), "Price": big.NewInt(700), "Tags": []any{nil, "a"}}, true},
		{json.RawMessage(`"\ufffd"`), true},
	} {
		sent := false
		_, err := call[int](test.command, func([]byte) ([]byte, error) { sent = true; return []byte(`{"result":0}`), nil })
		if sent != test.sent || (err == nil) != sent {
			t.Errorf("%v: sent %v, error %v", test.command, sent, err)
		}
	}
}

func TestTheRejectionThatHasEndedAContextIsNotThatOfTheCommand(t *testing.T) {
	silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c, err := client.New(&client.Config{Servers: []string{silent.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(fmt.Errorf("order 7: %w", RejectionError("sold out")))
	_, err = Apply[int](ctx, c, 1)
	if _, is := errors.AsType[RejectionError](err); is || !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "order 7: sold out") {
		t.Errorf("got %#v", err)
	}
}

func TestTheReplyOfAnotherKindOfMachineIsNoResult(t *testing.T) {
	for reply, valid := range map[string]bool{`{"refused":"no funds"}`: false, `{}`: false, `null`: false, `{"result":null}`: true} {
		if got, err := Decode[*int]([]byte(reply)); (err == nil) != valid {
			t.Errorf("%s: %v, %v", reply, got, err)
		}
	}
}
