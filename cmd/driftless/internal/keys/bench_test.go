package keys

import (
	"context"
	"errors"
	"testing"
)

func TestEveryClientSendsTheGivenShareOfReads(t *testing.T) {
	b := BenchCommand{Clients: 100, Reads: 30}
	for number := range b.Clients {
		reads := 0
		for request := range 100 {
			if b.isRead(number, request) {
				reads++
			}
		}
		if reads != b.Reads {
			t.Errorf("client %d reads %d times of 100", number, reads)
		}
	}
}

func TestABenchThatFailsPrintsTheErrorOfItsClients(t *testing.T) {
	b := BenchCommand{Clients: 4}
	ctx, end := context.WithCancel(t.Context())
	end()
	told := errors.New("no server has answered")
	if err := b.runClients(ctx, func(context.Context, int) error { return told }); !errors.Is(err, told) {
		t.Errorf("it says %v", err)
	}
	if err := b.runClients(ctx, func(context.Context, int) error { return nil }); err != nil {
		t.Errorf("nothing has failed, and it says %v", err)
	}
}
