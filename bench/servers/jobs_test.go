package servers

import "testing"

func TestAWaiterIsPassedOnlyByThoseThatAskLater(t *testing.T) {
	var order waitingOrder
	order.arrive(2)
	order.arrive(1) // Its first request passes no waiter.
	for range 3 {
		order.serve(1)
		order.arrive(1)
	}
	order.serve(2)
	if got := order.passedMax; got != 2 {
		t.Errorf("got %d times, want 2", got)
	}
}
