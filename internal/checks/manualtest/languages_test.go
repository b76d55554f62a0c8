//go:build unix

package manualtest

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/certificate"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

var languages = flag.Bool("languages", false, "run the clients in other languages, and nginx; internal/checks/manualtest/install installs their tools")

const jars = "/usr/share/java/{grpc-{api,core,context,netty,protobuf,protobuf-lite,stub},protobuf,guava,perfmark-api,geronimo-annotation-1.3-spec," +
	"netty-{buffer,codec,codec-http,codec-http2,codec-socks,common,handler,handler-proxy,resolver,transport,transport-native-unix-common}}.jar"

func TestClientsInOtherLanguagesWriteExactlyOnce(t *testing.T) {
	if !*languages {
		t.Skip("needs Node and Java: internal/checks/manualtest/install, and then -languages")
	}
	for name, script := range map[string]string{
		"put.mjs": "npm install --silent --prefix . @grpc/grpc-js@1.14 @grpc/proto-loader@0.8 >&2; node put.mjs",
		"Put.java": "protoc --java_out=. --grpc_out=. --plugin=protoc-gen-grpc=/usr/bin/grpc_java_plugin driftless.proto; " +
			"export CLASSPATH=$(printf %s: " + jars + ").; javac Put.java; java Put",
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			writeFile(t, folder, name, readFile(t, "examples/languages/"+name))
			writeFile(t, folder, "driftless.proto", readFile(t, "api/driftless.proto"))
			writeUnderFaults(t, servicetest.StartCluster(t, nil, nil), folder, script)
		})
	}
}

// pythonRefusals prints the reasons of requests that the client must not repeat.
const pythonRefusals = `import sys
from driftless import Client, Refused

c = Client(sys.argv[1:])
for request in (
    lambda: c.get("shop/none"),
    lambda: c.put("shop/none", b"", revision=7),
    lambda: c.change("DELETE", "/v1/keys/other"),
    lambda: next(c.watch("other", 0)),
):
    try:
        request()
    except Refused as error:
        print(error.reason, end=" ")
`

func TestThePythonClientWritesAndSeesEachChangeOnce(t *testing.T) {
	if !*languages {
		t.Skip("needs Python and its linters: internal/checks/manualtest/install, and then -languages")
	}
	folder := t.TempDir()
	writeFile(t, folder, "driftless.py", readFile(t, "examples/languages/driftless.py"))
	writeFile(t, folder, "put.py", readFile(t, "examples/languages/put.py"))
	writeFile(t, folder, "refusals.py", pythonRefusals)
	const python = "/usr/bin/python3 "
	for _, linter := range []string{"flake8 --max-line-length 120", "mypy --strict driftless.py put.py"} {
		if got, err := shell(t, folder, python+"-m "+linter).Output(); err != nil {
			t.Errorf("%s: got %v, want no findings\n%s", linter, err, got)
		}
	}
	c := startWithRules(t, folder)
	got, err := shell(t, folder, python+"refusals.py "+c.Services[c.Follower()].Address()).Output()
	if want := "NOT_FOUND MISMATCH NOT_ALLOWED NOT_ALLOWED "; err != nil || string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	writeUnderFaults(t, c, folder, python+"put.py")
}

// startWithRules starts a cluster with TLS, and leaves the files of a client that may write shop/ in the folder.
func startWithRules(t *testing.T, folder string) *servicetest.Cluster {
	t.Helper()
	authority, err := certificate.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, folder, "ca.pem", string(authority.PEM()))
	writeFile(t, folder, "access.txt", "client write shop/\n")
	for _, name := range []string{"server", "client"} {
		issued, err := authority.Issue(name, "127.0.0.1")
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, folder, name+".pem", string(issued))
	}
	files := certificate.Files{Authority: folder + "/ca.pem", Certificate: folder + "/server.pem"}
	own, err := certificate.Open(files, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	return servicetest.StartCluster(t, own.ClientConfig(), func(_ raft.ID, c *service.Config) {
		c.TLS, c.ForwardTLS = own.ServerConfig(), own.ClientConfig
		c.Operators, c.Access = []string{"server"}, folder+"/access.txt"
	})
}

// writeUnderFaults runs a client that prints the revisions of its 100 writes: a write that is applied twice leaves a gap.
func writeUnderFaults(t *testing.T, c *servicetest.Cluster, folder, script string) {
	t.Helper()
	leader := c.Leader()
	var lost atomic.Int64
	for _, s := range c.Services {
		script += " " + lossyProxy(t, s.Address(), &lost)
	}
	command := shell(t, folder, script)
	out, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	writes := 0
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if writes++; lines.Text() != strconv.Itoa(writes) {
			t.Errorf("write %d has revision %s", writes, lines.Text())
		}
		if writes == 20 {
			c.Kill(leader)
		}
	}
	if err := command.Wait(); err != nil || writes != 100 || lost.Load() == 0 {
		t.Errorf("%v after %d writes and %d lost answers, want 100 and some", err, writes, lost.Load())
	}
}

// lossyProxy returns the address of a proxy that closes each connection instead of passing on its twentieth piece of an
// answer.
func lossyProxy(t *testing.T, target string, lost *atomic.Int64) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var tasks sync.WaitGroup
	t.Cleanup(func() { listener.Close(); tasks.Wait() })
	relay := func(client net.Conn) {
		defer client.Close()
		server, err := new(net.Dialer).DialContext(t.Context(), "tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		tasks.Go(func() { _, _ = io.Copy(server, client); server.Close() })
		piece := make([]byte, 4096)
		for range 19 {
			n, err := server.Read(piece)
			if _, failed := client.Write(piece[:n]); err != nil || failed != nil {
				return
			}
		}
		if _, err := server.Read(piece); err == nil {
			lost.Add(1)
		}
	}
	tasks.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			tasks.Go(func() { relay(client) })
		}
	})
	return listener.Addr().String()
}

func TestAQuietWatchPassesThroughNginx(t *testing.T) {
	if !*languages {
		t.Skip("needs nginx: internal/checks/manualtest/install, and then -languages")
	}
	c, folder := servicetest.StartCluster(t, nil, nil), t.TempDir()
	writeFile(t, folder, "nginx.conf", fmt.Sprintf(`daemon off; master_process off; pid pid; events {}
		http { access_log off; server { listen unix:%s/socket; location / { proxy_pass http://%s; } } }`, folder, c.Services[c.Leader()].Address()))
	nginx := shell(t, folder, "exec /usr/sbin/nginx -e stderr -p . -c nginx.conf")
	if err := nginx.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nginx.Wait() }) // it was killed
	through := http.Client{Timeout: servicetest.Timeout, Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", folder+"/socket")
	}}}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/v1/watch?progress", nil)
	if err != nil {
		t.Fatal(err)
	}
	c.Until("two lines of progress", func() bool {
		response, err := through.Do(request)
		if err != nil {
			return false // nginx is starting
		}
		defer response.Body.Close()
		want := strings.Repeat(`{"revision":0,"progress":true}`+"\n", 2)
		got, _ := io.ReadAll(io.LimitReader(response.Body, int64(len(want))))
		return string(got) == want
	})
}
