package service_test

import (
	"bufio"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// watchLines starts a watch over HTTP.
func watchLines(t *testing.T, url string) *bufio.Scanner {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&http.Client{Timeout: servicetest.Timeout}).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return bufio.NewScanner(response.Body)
}

func TestAWatchOfAQuietPrefixSaysHowFarItIsOnlyOnRequest(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := servicetest.StartCluster(t, nil, nil)
	leader := c.Services[c.Leader()].Address()
	with, without := watchLines(t, "http://"+leader+"/v1/watch?prefix=quiet&progress"), watchLines(t, "http://"+leader+"/v1/watch?prefix=quiet")
	ctx, from := clientOf(t, leader)
	put := func(key string) {
		if _, err := from.Put(ctx, key, nil); err != nil {
			t.Error(err)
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
			t.Fatalf("the line %q tells no progress: %v", with.Text(), err)
		}
	}
	put("quiet")
	if want := `{"key":"quiet","value":"","revision":1001}`; !without.Scan() || without.Text() != want {
		t.Errorf("without progress the first line is %s, want %s", without.Text(), want)
	}
}
