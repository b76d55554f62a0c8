package simulate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/plainhttp"
	"github.com/driftless-raft/driftless/internal/platform/browser"
	"github.com/driftless-raft/driftless/internal/viewer"
)

// PlaygroundCommand is `driftless playground`.
type PlaygroundCommand struct {
	Listen string `default:"127.0.0.1:7460" placeholder:"HOST:PORT" help:"Address to listen on (default: ${default})."`
	Out    string `placeholder:"DIR" help:"Write the playground to this directory as a static site instead of serving it."`
	Plain  bool   `help:"Skip the simulators with deliberately injected bugs, which take a while to build."`
	Open   bool   `help:"Open the page in a browser."`
}

// Help returns the long description for `driftless playground --help`.
func (PlaygroundCommand) Help() string {
	return `The playground runs the real Raft core in your browser, in the same simulator that the tests use. You can
crash servers, cut links, drop messages, and rewind to try something else. You can also save a session as
a tape, a file that 'driftless replay' reproduces exactly.

Exit codes: 0 stopped, 1 the simulator could not be built, 2 the address can't be used,
3 the files could not be written.`
}

// Run serves the page, or writes it.
func (c *PlaygroundCommand) Run(s cli.Streams) error {
	interrupted, stop := s.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	made, err := simulators(interrupted, s, c.Plain)
	if err != nil {
		return s.Fail(cli.ExitFailed, err)
	}
	p := newPlayground(made)
	if c.Out != "" {
		return c.write(s, p)
	}
	listener, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return s.Fail(cli.ExitUsage, fmt.Errorf("%w: name another address with --listen, or any free port with --listen 127.0.0.1:0", err))
	}
	address := "http://" + listener.Addr().String() + "/"
	fmt.Fprintf(s.Out, "The playground is at %s until Ctrl-C.\n", address)
	go func() { _, _ = p.file(plainSimulator) }() // most likely the browser asks for it next
	if c.Open {
		go func() { // the browser may wait for the page, which is served below
			if err := browser.Open(address); err != nil {
				fmt.Fprintf(s.Err, "driftless playground: the browser could not be opened: %v\n", err)
			}
		}()
	}
	server := plainhttp.NewServer(p)
	ended := context.AfterFunc(interrupted, func() { _ = server.Close() }) // no request needs to be finished
	defer ended()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return s.Fail(cli.ExitFailed, err)
	}
	return nil
}

// write writes all files into a directory.
func (c *PlaygroundCommand) write(s cli.Streams, p *playground) error {
	if err := os.MkdirAll(c.Out, 0o755); err != nil {
		return err
	}
	for _, name := range p.names() {
		content, err := p.file(name)
		if err != nil {
			return s.Fail(cli.ExitFailed, err)
		}
		if err := os.WriteFile(filepath.Join(c.Out, name), content, 0o644); err != nil { //nolint:gosec // the files are public
			return err
		}
	}
	fmt.Fprintf(cli.AsText(s.Out), "The playground is in %s. Any web server can serve it, from any path.\n", c.Out)
	return nil
}

// A playground is the page and its simulators, which are built on demand.
type playground struct {
	files      map[string][]byte
	simulators map[string]func() ([]byte, error)
}

// plainSimulator is the name of the simulator without a bug.
const plainSimulator = "playground.wasm.gz"

func newPlayground(simulators map[string]func() ([]byte, error)) *playground {
	p := &playground{files: viewer.Playground(), simulators: simulators}
	list := []viewer.Simulator{{Address: plainSimulator}}
	for _, bug := range playgroundBugs {
		if p.simulators[bug.address()] != nil {
			list = append(list, viewer.Simulator{Name: bug.name, Address: bug.address(), About: bug.about})
		}
	}
	text, err := json.Marshal(list)
	if err != nil {
		panic(err) // it holds only strings
	}
	p.files["simulators.json"] = text
	return p
}

// names returns the names of all files.
func (p *playground) names() []string {
	var names []string
	for name := range p.files {
		names = append(names, name)
	}
	for name := range p.simulators {
		names = append(names, name)
	}
	return names
}

// file returns the content of a file; nil if there is none of that name.
func (p *playground) file(name string) ([]byte, error) {
	if simulator := p.simulators[name]; simulator != nil {
		return simulator()
	}
	return p.files[name], nil
}

// policy keeps the browser from contacting other servers.
const policy = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self' 'unsafe-inline'"

var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript", ".css": "text/css", ".json": "application/json", ".gz": "application/gzip",
}

// ServeHTTP implements [http.Handler].
func (p *playground) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	if name == "" {
		name = "index.html"
	}
	content, err := p.file(name)
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	case content == nil:
		http.NotFound(w, r)
	default:
		w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("Cache-Control", "no-cache")
		_, _ = w.Write(content) // it fails only if the browser is gone
	}
}
