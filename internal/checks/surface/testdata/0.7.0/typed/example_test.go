package typed_test

import (
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/typed"
)

type Stock struct{ Items int }

func (s *Stock) Apply(take int) (left int, err error) {
	if take > s.Items {
		return 0, errors.New("not in stock")
	}
	s.Items -= take
	return s.Items, nil
}

func (s *Stock) Query(struct{}) (int, error) { return s.Items, nil }

func Example() {
	machine := typed.New(&Stock{Items: 3})
	fmt.Println(string(machine.Apply(1, []byte("2"))))
	fmt.Println(string(machine.Apply(2, []byte("2"))))
	fmt.Println(typed.Decode[int](machine.Query([]byte("{}"))))
	// Output:
	// {"result":1}
	// {"error":"not in stock"}
	// 1 <nil>
}
