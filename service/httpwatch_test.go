package service_test

import (
	"bufio"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// watchLines starts a watch over HTTP.
func watchLines(c *fixtures.Cluster, url string) *bufio.Scanner {
	c.Helper()
	request, err := http.NewRequestWithContext(c.Ctx, http.MethodGet, url, nil)
	if err != nil {
		c.Fatal(err)
	}
	response, err := c.HTTP(nil).Do(request)
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { response.Body.Close() })
	return bufio.NewScanner(response.Body)
}

func TestAWatchOfAQuietPrefixSaysHowFarItIsOnlyOnRequest(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader := c.Services[c.Leader()].Address()
		with, without := watchLines(c, "http://"+leader+"/v1/watch?prefix=quiet&progress"), watchLines(c, "http://"+leader+"/v1/watch?prefix=quiet")
		ctx, from := c.Ctx, c.NewClient(c.Leader())
		put := func(key string) {
			if _, err := from.Put(ctx, key, nil); err != nil {
				c.Error(err)
			}
		}
		var tasks sync.WaitGroup
		for range 1000 {
			tasks.Go(func() { put("loud") })
		}
		tasks.Wait()
		for revision := 0; revision < 1000; {
			with.Scan()
			if _, err := fmt.Sscanf(with.Text(), `{"revision":%d,"progress":true}`, &revision); err != nil {
				c.Fatalf("the line %q tells no progress: %v", with.Text(), err)
			}
		}
		put("quiet")
		if want := `{"key":"quiet","value":"","revision":1001}`; !without.Scan() || without.Text() != want {
			c.Errorf("without progress the first line is %s, want %s", without.Text(), want)
		}
	})
}
