package laws

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// inEnvironment are the packages and files that reach files and the network only through internal/environment.
var inEnvironment = []string{
	"server/internal/history", "server/internal/peers", "server/internal/divergence", "server/internal/compaction",
	"server/internal/applier",
	"service/internal/apierror", "service/internal/bulk", "service/internal/failures", "service/internal/forwarding",
	"service/internal/guard", "service/internal/hosted", "service/internal/httpapi", "service/internal/keyrestore",
	"service/internal/members", "service/internal/operations", "service/internal/poll", "service/internal/port",
	"service/internal/budget", "service/internal/requests", "service/internal/store", "service/internal/tracing",
	"server", "service", "client", "storage/wal", "internal/datadir/osfile", "internal/clientconn", "internal/datadir",
	"internal/ops/operator", "internal/ops/clusterview", "internal/userfile/atomic.go", "internal/userfile/folder.go",
}

var (
	// reachesTheSystem matches names with their import paths, and harmless the exceptions.
	reachesTheSystem = regexp.MustCompile(`^(os\.|io/ioutil\.|path/filepath\.(Glob|Walk|EvalSymlinks)` +
		`|(net|crypto/tls)\.(Dial|Listen|Lookup|Resolve|DefaultResolver)` +
		`|net/http\.(Get|Head$|Post|ListenAndServe|DefaultClient|DefaultTransport)` +
		`|(syscall|golang.org/x/sys/unix)\.(Open|Stat|Socket))`)
	harmless = regexp.MustCompile(`^(os\.(O_|Err|Getenv$|PathError$)|net\.(Listener|LookupPort)$)`)
)

// systemCalls returns the places at which a file goes around the environment.
func systemCalls(t *testing.T, name, source string) (found []string) {
	t.Helper()
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, 0)
	if err != nil {
		t.Fatal(err)
	}
	imported := map[string]string{}
	for _, spec := range file.Imports {
		if target := strings.Trim(spec.Path.Value, `"`); spec.Name != nil {
			imported[spec.Name.Name] = target
		} else {
			imported[path.Base(target)] = target
		}
	}
	for node := range ast.Preorder(file) {
		if selector, is := node.(*ast.SelectorExpr); is {
			used := imported[fmt.Sprint(selector.X)] + "." + selector.Sel.Name
			if reachesTheSystem.MatchString(used) && !harmless.MatchString(used) {
				found = append(found, fmt.Sprintf("%v uses %s", positions.Position(node.Pos()), used))
			}
		}
	}
	return found
}

func TestTheDataPathReachesFilesAndTheNetworkOnlyThroughItsEnvironment(t *testing.T) {
	walkFiles(t, func(name string, _ bool) {
		isProduct := path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go")
		if !isProduct || !slices.Contains(inEnvironment, path.Dir(name)) && !slices.Contains(inEnvironment, name) {
			return
		}
		for _, call := range systemCalls(t, name, readFile(t, name)) {
			t.Errorf("%s, which no simulator can replace: use internal/environment or internal/datadir", call)
		}
	})
}

func TestACallAroundTheEnvironmentIsFoundUnderAnyName(t *testing.T) {
	const source = `package p
		import ("net"; system "os")
		var _, _, _, _ = system.Remove, system.O_RDWR, net.Dialer{}, net.Listener(nil)`
	expectViolations(t, systemCalls(t, "p.go", source), "uses os.Remove", "uses net.Dialer")
}
