package service

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
)

func TestAPutWhoseValueNeverArrivesEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clients := newMuxListener(&net.TCPAddr{})
		values := &keyValueServer{}
		values.clusterID.Store(1)
		s := http.Server{Handler: &httpGateway{values: values}}
		ended := make(chan error, 1)
		go func() { ended <- s.Serve(clients) }()
		client, end := net.Pipe()
		clients.deliver(end)
		if _, err := io.WriteString(client, "PUT /v1/keys/name HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nA"); err != nil {
			t.Fatal(err)
		}
		response, err := http.ReadResponse(bufio.NewReader(client), nil)
		if err != nil {
			t.Fatal(err)
		}
		if response.StatusCode != http.StatusBadRequest {
			t.Error(response.Status)
		}
		_ = response.Body.Close()
		_ = client.Close()
		_ = s.Close()
		<-ended
	})
}
