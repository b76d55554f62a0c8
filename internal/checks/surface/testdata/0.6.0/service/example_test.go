package service_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func Example() {
	ctx := context.Background()
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)
	s, err := service.New(&service.Config{Server: server.Config{Directory: directory}})
	if err != nil {
		panic(err)
	}
	defer s.Close(ctx)

	// Found a cluster of one. The numbers would be random.
	self := raft.Member{ID: 1, Incarnation: 1}
	founders := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	if err := s.Server().Bootstrap(ctx, &raft.Identity{Cluster: 1, Self: self}, &founders); err != nil {
		panic(err)
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+s.Address()+"/v1/keys/name", strings.NewReader("Ada"))
	if err != nil {
		panic(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		panic(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	fmt.Println(response.Status, string(answer), err)
	// Output: 200 OK {"key":"name","revision":1}
	//  <nil>
}
