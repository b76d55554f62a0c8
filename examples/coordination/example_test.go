package coordination_test

import (
	"context"
	"fmt"
	"os/exec"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/examples/coordination"
)

func ExampleRunOnce() {
	c, err := client.New(&client.Config{Servers: []string{"10.0.0.1:7400"}})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	report := func(ctx context.Context) error { return exec.CommandContext(ctx, "./report").Run() }
	fmt.Println(coordination.RunOnce(context.Background(), c, time.Now().Format(time.DateOnly), report))
}
