package admin_test

import (
	"context"
	"fmt"
	"net/http"
	"os"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A server that belongs to no cluster yet lives, and is not ready for clients.
func Example() {
	ctx := context.Background()
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)
	s, err := server.New(&server.Config{Directory: directory}, kv.New(100))
	if err != nil {
		panic(err)
	}
	defer s.Close(ctx)
	a, err := admin.New(&admin.Config{Server: s})
	if err != nil {
		panic(err)
	}
	defer a.Close(ctx)

	for _, page := range []string{"/livez", "/readyz"} { // the page / is for people
		response, err := http.Get("http://" + a.Address() + page)
		if err != nil {
			panic(err)
		}
		response.Body.Close()
		fmt.Println(response.StatusCode)
	}
	// Output:
	// 200
	// 503
}
