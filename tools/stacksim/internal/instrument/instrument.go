// Package instrument makes the instrumented copies of the product's files from which the simulator is built. It adds sites
// (injection points, see [probe.Site]) at the conditions of if statements and of switches without a tag, and at statements where
// goroutines synchronize. It also replaces some constant limits with variables. A site at a condition is called a guard, and also
// measures branch coverage.
//
// Invariants:
//
//   - No line moves, so the line numbers of stack traces and sites match the sources.
//   - A copy depends only on its own package, so changing one file does not cause all packages to be recompiled.
package instrument

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Packages lists the packages that are instrumented. The Raft core and package wal are left out, because `driftless sim` tests them.
var Packages = []string{
	"client", "server", "server/internal/compaction", "server/internal/divergence", "server/internal/history",
	"server/internal/peers", "service", "statemachine", "statemachine/kv", "statemachine/session", "internal/datadir/osfile",
	"server/internal/applier", "typed", "internal/access",
	"service/internal/apierror", "service/internal/bulk", "service/internal/failures", "service/internal/forwarding",
	"service/internal/guard", "service/internal/hosted", "service/internal/httpapi", "service/internal/keyrestore",
	"service/internal/members", "service/internal/operations", "service/internal/poll", "service/internal/port",
	"service/internal/budget", "service/internal/requests", "service/internal/store", "service/internal/tracing",
	"service/internal/expiry", "internal/ops/formation", "internal/hosting", "internal/oldcopy", "internal/ops/operator",
}

const importProbe = `; import simProbe "github.com/driftless-raft/driftless/internal/probe"`

// Add stores the instrumented copies in files, keyed by path. If files already has a patched version of a file, Add uses that version.
func Add(files map[string][]byte, root string) error {
	for _, folder := range Packages {
		paths, err := filepath.Glob(filepath.Join(root, folder, "*.go"))
		if err != nil {
			return err
		}
		p := &packageEditor{folder: folder, used: map[string]bool{}}
		for _, name := range paths {
			if strings.HasSuffix(name, "_test.go") || filepath.Base(name) == "probes.go" {
				continue
			}
			if files[name] == nil {
				if files[name], err = os.ReadFile(name); err != nil {
					return err
				}
			}
			if files[name], err = p.file(filepath.Base(name), files[name]); err != nil {
				return err
			}
		}
		if files[filepath.Join(root, folder, "simlimits.go")], err = p.limits(); err != nil {
			return err
		}
	}
	return nil
}

// A packageEditor holds the state that is shared while the files of one package are instrumented.
type packageEditor struct {
	folder string
	used   map[string]bool // used has the names of the limits that the package's functions refer to.
}

// An editor collects the insertions into one file.
type editor struct {
	*packageEditor
	positions  *token.FileSet
	table      string // table is the name of the generated variable that lists the file's sites.
	sites      []string
	lastID     uint32
	insertions []insertion
}

type insertion struct {
	offset int
	text   string
}

// file returns the instrumented copy of one source file.
func (p *packageEditor) file(name string, source []byte) ([]byte, error) {
	e := &editor{packageEditor: p, positions: token.NewFileSet(), table: "simSites_" + strings.TrimSuffix(name, ".go")}
	file, err := parser.ParseFile(e.positions, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	e.insert(file.Name.End(), importProbe)
	for _, declaration := range file.Decls {
		if function, is := declaration.(*ast.FuncDecl); is && function.Body != nil {
			from, to := e.positions.Position(function.Pos()).Offset, e.positions.Position(function.Name.End()).Offset
			e.lastID = crc32.ChecksumIEEE(append([]byte(p.folder), source[from:to]...))
			ast.Inspect(function.Body, e.addSites)
			e.replaceLimits(function)
		}
	}
	slices.SortStableFunc(e.insertions, func(a, b insertion) int { return a.offset - b.offset })
	var copied []byte
	from := 0
	for _, next := range e.insertions {
		copied, from = append(append(copied, source[from:next.offset]...), next.text...), next.offset
	}
	return fmt.Appendf(copied, "%s\nvar %s = simProbe.Register(%q, []simProbe.Site{%s})\n",
		source[from:], e.table, p.folder+"/"+name, strings.Join(e.sites, ", ")), nil
}

func (e *editor) insert(at token.Pos, text string) {
	e.insertions = append(e.insertions, insertion{e.positions.Position(at).Offset, text})
}

// newSite adds a site to the file's table, and returns the Go expression that refers to the site.
func (e *editor) newSite(at token.Pos, isGuard bool) string {
	e.lastID++
	line := e.positions.Position(at).Line
	e.sites = append(e.sites, fmt.Sprintf("{Line: %d, IsGuard: %t, ID: %d}", line, isGuard, e.lastID))
	return fmt.Sprintf("%s[%d]", e.table, len(e.sites)-1)
}

func (e *editor) addSites(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.IfStmt:
		if selector, is := n.Cond.(*ast.SelectorExpr); is && fmt.Sprint(selector.X) == "probe" {
			return false
		}
		e.addGuard(n.Cond)
	case *ast.SwitchStmt:
		for _, statement := range n.Body.List {
			if clause, is := statement.(*ast.CaseClause); is && n.Tag == nil {
				for _, condition := range clause.List {
					e.addGuard(condition)
				}
			}
		}
	case *ast.BlockStmt:
		e.addSyncSites(n.List)
	case *ast.CaseClause:
		e.addSyncSites(n.Body)
	case *ast.CommClause:
		e.insert(n.Colon+1, e.newSite(n.Colon, false)+".Pass();")
		e.addSyncSites(n.Body)
	}
	return true
}

func (e *editor) addGuard(condition ast.Expr) {
	e.insert(condition.Pos(), e.newSite(condition.Pos(), true)+".Guard(")
	e.insert(condition.End(), ")")
}

func (e *editor) addSyncSites(statements []ast.Stmt) {
	for _, statement := range statements {
		if synchronizes(statement) {
			e.insert(statement.Pos(), e.newSite(statement.Pos(), false)+".Pass(); ")
		}
	}
}

// synchronizes guesses from its syntax whether a statement locks a mutex, or uses a channel or an atomic variable.
func synchronizes(statement ast.Stmt) (found bool) {
	switch statement.(type) {
	case *ast.SelectStmt, *ast.SendStmt:
		return true
	case *ast.ExprStmt, *ast.AssignStmt:
		ast.Inspect(statement, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.FuncLit:
				return false
			case *ast.UnaryExpr:
				found = found || n.Op == token.ARROW
			case *ast.Ident:
				found = found || slices.Contains([]string{"Lock", "RLock", "Load", "Store", "Swap", "close"}, n.Name)
			}
			return true
		})
	}
	return found
}
