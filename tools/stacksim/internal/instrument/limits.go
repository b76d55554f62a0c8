package instrument

import (
	"fmt"
	"go/ast"
	"path"
	"slices"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

// LimitPrefix is the prefix of the environment variables from which a worker reads its reduced limits.
const LimitPrefix = "STACKSIM_"

const limitsHead = `package %s

import ("os"; "strconv")

func simLimit[T ~int | ~int32 | ~int64 | ~uint32 | ~uint64](name string, usual T) T {
	if tiny, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return T(tiny)
	}
	return usual
}
`

// replaceLimits rewrites a function to use variables in place of the constant limits that a plan can reduce.
func (e *editor) replaceLimits(function *ast.FuncDecl) {
	ast.Inspect(function.Body, func(node ast.Node) bool {
		if name, is := node.(*ast.Ident); is {
			for _, l := range plan.Limits {
				if l.Name == name.Name && l.Package == e.folder && !slices.Contains(l.Except, function.Name.Name) {
					e.insert(name.Pos(), "simLimit_")
					e.used[l.Name] = true
				}
			}
		}
		return true
	})
}

// limits generates the file that declares the package's limit variables. It fails if the package no longer uses a listed limit.
func (p *packageEditor) limits() ([]byte, error) {
	source := fmt.Appendf(nil, limitsHead, path.Base(p.folder))
	for _, l := range plan.Limits {
		if l.Package != p.folder {
			continue
		}
		if !p.used[l.Name] {
			return nil, fmt.Errorf("package %s does not use the limit %s: update plan.Limits", p.folder, l.Name)
		}
		source = fmt.Appendf(source, "var simLimit_%s = simLimit[%s](%q, %[1]s)\n", l.Name, l.Type, LimitPrefix+l.Name)
	}
	return source, nil
}
