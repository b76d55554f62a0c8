// Package instrument makes the copies of the product's files with which the simulator is built. They have a site of
// package probe at each guard and wherever goroutines meet, and variables in place of some limits.
//
// Invariants:
//
//   - No line moves, so stack traces and sites fit the sources.
//   - A copy depends only on its package, so a changed file does not have all packages compiled again.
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

// Packages are the data path. The core and the log have a simulator of their own.
var Packages = []string{
	"client", "server", "server/internal/compaction", "server/internal/divergence", "server/internal/history",
	"server/internal/peers", "service", "statemachine", "statemachine/kv", "statemachine/session", "storage/wal/osfile",
	"server/internal/applier", "typed", "internal/access",
	"service/internal/apierror", "service/internal/bulk", "service/internal/failures", "service/internal/forwarding",
	"service/internal/guard", "service/internal/hosted", "service/internal/httpapi", "service/internal/keyrestore",
	"service/internal/members", "service/internal/operations", "service/internal/poll", "service/internal/port",
	"service/internal/requests", "service/internal/store", "service/internal/tracing",
	"internal/expiry", "internal/formation", "internal/hosting", "internal/oldcopy", "internal/ops/operator",
}

const importProbe = `; import simProbe "github.com/driftless-raft/driftless/internal/probe"`

// Add adds the copies to some files, by their paths. A file that is there already stands for the repository's.
func Add(files map[string][]byte, root string) error {
	for _, folder := range Packages {
		paths, err := filepath.Glob(filepath.Join(root, folder, "*.go"))
		if err != nil {
			return err
		}
		p := &edited{folder: folder, used: map[string]bool{}}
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

// edited is a package whose files are being copied.
type edited struct {
	folder string
	used   map[string]bool // the limits that were found
}

// An editor collects the insertions into one file.
type editor struct {
	*edited
	positions  *token.FileSet
	table      string // the name of the variable with its sites
	sites      []string
	lastID     uint32
	insertions []insertion
}

type insertion struct {
	offset int
	text   string
}

func (p *edited) file(name string, source []byte) ([]byte, error) {
	e := &editor{edited: p, positions: token.NewFileSet(), table: "simSites_" + strings.TrimSuffix(name, ".go")}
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
	for _, one := range e.insertions {
		copied, from = append(append(copied, source[from:one.offset]...), one.text...), one.offset
	}
	return fmt.Appendf(copied, "%s\nvar %s = simProbe.Register(%q, []simProbe.Site{%s})\n",
		source[from:], e.table, p.folder+"/"+name, strings.Join(e.sites, ", ")), nil
}

func (e *editor) insert(at token.Pos, text string) {
	e.insertions = append(e.insertions, insertion{e.positions.Position(at).Offset, text})
}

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
		e.addMeetings(n.List)
	case *ast.CaseClause:
		e.addMeetings(n.Body)
	case *ast.CommClause:
		e.insert(n.Colon+1, e.newSite(n.Colon, false)+".Pass();")
		e.addMeetings(n.Body)
	}
	return true
}

func (e *editor) addGuard(condition ast.Expr) {
	e.insert(condition.Pos(), e.newSite(condition.Pos(), true)+".Guard(")
	e.insert(condition.End(), ")")
}

func (e *editor) addMeetings(statements []ast.Stmt) {
	for _, statement := range statements {
		if meets(statement) {
			e.insert(statement.Pos(), e.newSite(statement.Pos(), false)+".Pass(); ")
		}
	}
}

// meets reports whether a statement locks, or uses a channel or an atomic variable, as far as its words tell.
func meets(statement ast.Stmt) (does bool) {
	switch statement.(type) {
	case *ast.SelectStmt, *ast.SendStmt:
		return true
	case *ast.ExprStmt, *ast.AssignStmt:
		ast.Inspect(statement, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.FuncLit:
				return false
			case *ast.UnaryExpr:
				does = does || n.Op == token.ARROW
			case *ast.Ident:
				does = does || slices.Contains([]string{"Lock", "RLock", "Load", "Store", "Swap", "close"}, n.Name)
			}
			return true
		})
	}
	return does
}
