//go:build unix

package manualtest

import (
	"bufio"
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

var languages = flag.Bool("languages", false, "run the clients in other languages, and nginx; internal/harness/checks/manualtest/install installs their tools")

const runJava = "java -Djava.library.path=. Put"

// languageExamples is the page with the clients that the manual leaves out, by its path from docs.
const languageExamples = "../examples/languages/README.md"

// prepareClient returns a directory with the clients of docs/program/languages.md and of the examples, and the commands that
// build the client in the given file, if it needs any.
func prepareClient(t *testing.T, file string) (folder, build string) {
	t.Helper()
	if !*languages {
		t.Skip("needs Python, Node and Java: internal/harness/checks/manualtest/install, and then -languages")
	}
	checkout, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	folder = t.TempDir()
	files, commands := readPage(t, languageExamples)
	inManual, _ := readPage(t, "program/languages.md")
	maps.Copy(files, inManual)
	for name, text := range files {
		writeFile(t, folder, name, text)
	}
	for _, name := range []string{"driftless.py", "put.py"} {
		writeFile(t, folder, name, readFile(t, "examples/languages/"+name))
	}
	for _, block := range commands {
		if strings.Contains(block, file) {
			build += fmt.Sprintf("CHECKOUT=%q\n{\n%s} >&2\n", checkout, block)
		}
	}
	return folder, build
}

func TestClientsInOtherLanguagesWriteExactlyOnce(t *testing.T) {
	for file, command := range map[string]string{"put.mjs": "node put.mjs", "Put.java": runJava} {
		t.Run(file, func(t *testing.T) {
			folder, build := prepareClient(t, file)
			writeUnderFaults(t, startWithRules(t, folder), folder, build+command)
		})
	}
}

func TestClientsReportWhichCertificateFileIsMissing(t *testing.T) {
	for file, command := range map[string]string{
		"hello.py": "python3 hello.py", "hello.mjs": "node hello.mjs",
		"put.py": "python3 put.py", "put.mjs": "node put.mjs", "Put.java": runJava,
	} {
		t.Run(file, func(t *testing.T) {
			folder, build := prepareClient(t, file)
			writeFile(t, folder, "ca.pem", "")
			got, err := shell(t, folder, build+command+" "+brokenServer(t)+" 2>&1").Output()
			if err == nil || !strings.Contains(string(got), "client.pem") {
				t.Errorf("got %v and\n%s\nwant a failure that mentions client.pem", err, got)
			}
		})
	}
}

func TestClientsReportTheirRetriesAndGiveUp(t *testing.T) {
	const python = `python3 -c 'import sys, driftless; c = driftless.Client(sys.argv[1:], timeout=5); `
	for name, command := range map[string]string{
		"put.mjs": "node put.mjs", "Put.java": runJava,
		"Python request": python + `c.get("a")'`, "Python watch": python + `next(c.watch("a", 0, timeout=5))'`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			folder, build := prepareClient(t, name)
			writeCertificates(t, folder)
			client := shell(t, folder, build+command+" "+brokenServer(t)+" 2>&1")
			got, err := client.Output()
			if client.ProcessState.ExitCode() != 1 || !strings.Contains(string(got), "trying the next server") {
				t.Errorf("got %v and\n%s\nwant reports of retries, and exit code 1", err, got)
			}
		})
	}
}

// brokenServer returns an address at which every TLS handshake fails.
func brokenServer(t *testing.T) string {
	t.Helper()
	plain := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(plain.Close)
	return plain.Listener.Addr().String()
}

// pythonRefusals prints the reasons of requests that the client must not repeat.
const pythonRefusals = `import sys
from driftless import Client, Refused

c = Client(sys.argv[1:])
for request in (
    lambda: c.get("shop/none"),
    lambda: c.put("shop/none", b"", revision=7),
    lambda: c.put("shop/none", bytes(10 << 20)),
    lambda: c.change("DELETE", "/v1/keys/other"),
    lambda: c.list_keys("other"),
    lambda: next(c.watch("other", 0)),
):
    try:
        request()
    except Refused as error:
        print(error.reason, end=" ")
`

func TestThePythonClientWritesAndSeesEachChangeOnce(t *testing.T) {
	folder, _ := prepareClient(t, "put.py")
	writeFile(t, folder, "refusals.py", pythonRefusals)
	const python = "/usr/bin/python3 "
	for _, linter := range []string{"flake8 --max-line-length 120", "mypy --strict driftless.py put.py hello.py failover.py"} {
		if got, err := shell(t, folder, python+"-m "+linter).Output(); err != nil {
			t.Errorf("%s: got %v, want no findings\n%s", linter, err, got)
		}
	}
	c := startWithRules(t, folder)
	got, err := shell(t, folder, python+"refusals.py "+c.Services[c.Follower()].Address()).Output()
	if want := "NOT_FOUND MISMATCH VALUE_TOO_LONG NOT_ALLOWED NOT_ALLOWED NOT_ALLOWED "; err != nil || string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	writeUnderFaults(t, c, folder, python+"put.py")
}

// pythonCalls makes each kind of call with a new client, so that each call begins at the first server.
const pythonCalls = `import sys
from driftless import Client

print(Client(sys.argv[1:]).put("shop/a", b"x"), Client(sys.argv[1:]).get("shop/a")["revision"], end=" ")
print(Client(sys.argv[1:]).list_keys("shop/")[1], end=" ")
print(next(Client(sys.argv[1:]).watch("shop/", 0))["revision"], end="")
`

func TestThePythonClientFailsOverAfterAProxysErrorPage(t *testing.T) {
	for name, page := range map[string]struct {
		status int
		body   string
	}{
		"HTML":         {http.StatusBadGateway, "<html>\r\n<h1>Bad Gateway</h1>\r\n</html>\r\n"},
		"JSON":         {http.StatusServiceUnavailable, `{"message":"no upstream"}` + "\n"},
		"JSON's error": {http.StatusGatewayTimeout, `{"error":{"code":504}}` + "\n"},
		"maintenance":  {http.StatusOK, "Zur\xfcck in 5 Minuten\n"},
	} {
		t.Run(name, func(t *testing.T) {
			folder, _ := prepareClient(t, "put.py")
			writeFile(t, folder, "calls.py", pythonCalls)
			c := startWithRules(t, folder)
			servers := failingProxy(t, folder, page.status, page.body) + " " + c.Services[c.Leader()].Address()
			got, err := shell(t, folder, "python3 calls.py "+servers).Output()
			if want := "1 1 1 1"; err != nil || string(got) != want {
				t.Errorf("got %q and %v, want %q", got, err, want)
			}
		})
	}
}

// failingProxy returns the address of a proxy that answers every request with the same page.
func failingProxy(t *testing.T, folder string, status int, body string) string {
	t.Helper()
	identity, err := tls.LoadX509KeyPair(folder+"/server.pem", folder+"/server.pem")
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{identity}}
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	return proxy.Listener.Addr().String()
}

func TestThePythonClientDoesNotRepeatARequestThatIsTooLargeForAProxy(t *testing.T) {
	folder, _ := prepareClient(t, "put.py")
	writeCertificates(t, folder)
	proxy := failingProxy(t, folder, http.StatusRequestEntityTooLarge, "<html>\r\n</html>\r\n")
	const put = `python3 -c 'import sys, driftless; driftless.Client(sys.argv[1:], timeout=1).put("a", b"")' `
	got, _ := shell(t, folder, put+proxy+" 2>&1").Output()
	if want := "Refused: HTTP 413"; !strings.Contains(string(got), want) {
		t.Errorf("got\n%s\nwant %q", got, want)
	}
}

// pythonOldKey writes a key, pushes that change out of the history, and then lists and watches the key.
const pythonOldKey = `import json, sys
from driftless import Client

c = Client(sys.argv[1:])
c.put("shop/old", b"a")
for _ in range(101):
    c.change("POST", "/v1/transact", json.dumps({"then": [{"key": f"shop/{i}", "value": ""} for i in range(100)]}).encode())
items, listed = c.list_keys("shop/old")
c.put("shop/old", b"b")
print(items[0]["value"], next(c.watch("shop/old", listed))["value"], end="")
`

func TestThePythonClientListsAndThenWatchesAnOldKey(t *testing.T) {
	folder, _ := prepareClient(t, "put.py")
	writeFile(t, folder, "old.py", pythonOldKey)
	c := startWithRules(t, folder)
	got, err := shell(t, folder, "python3 old.py "+c.Services[c.Follower()].Address()).Output()
	if want := "b'a' b'b'"; err != nil || string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

// writeCertificates writes ca.pem, server.pem and client.pem.
func writeCertificates(t *testing.T, folder string) {
	t.Helper()
	authority, err := certificate.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, folder, "ca.pem", string(authority.PEM()))
	for _, name := range []string{"server", "client"} {
		issued, err := authority.Issue(name, "127.0.0.1")
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, folder, name+".pem", string(issued))
	}
}

// startWithRules starts a cluster with TLS, and leaves the files of a client that may write shop/ in the folder.
func startWithRules(t *testing.T, folder string) *servicetest.Cluster {
	t.Helper()
	writeCertificates(t, folder)
	writeFile(t, folder, "access.txt", "client write shop/\n")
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
		t.Skip("needs nginx: internal/harness/checks/manualtest/install, and then -languages")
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
