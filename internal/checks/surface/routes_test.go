package surface

import (
	"go/ast"
	"go/constant"
	"go/types"
	"reflect"
	"strings"
	"testing"
)

// A reader follows the code of a package from where a request comes in.
type reader struct {
	*source
	functions map[types.Object]*ast.FuncDecl
	to        Promises
}

func newReader(s *source, to Promises) *reader {
	r := &reader{s, map[types.Object]*ast.FuncDecl{}, to}
	for _, file := range s.files {
		for _, declaration := range file.Decls {
			if function, is := declaration.(*ast.FuncDecl); is {
				r.functions[s.info.Defs[function.Name]] = function
			}
		}
	}
	return r
}

// text is the value of an expression if that is a constant text.
func (r *reader) text(e ast.Expr) string {
	if value := r.info.Types[e].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value)
	}
	return ""
}

// texts are all constant texts within a node.
func (r *reader) texts(in ast.Node) []string {
	var found []string
	ast.Inspect(in, func(node ast.Node) bool {
		e, is := node.(ast.Expr)
		if text := r.text(e); is && text != "" {
			found = append(found, text)
		}
		return true
	})
	return found
}

// calls visits the package's calls of functions and methods, by their names.
func (r *reader) calls(visit func(name string, arguments []ast.Expr)) {
	for _, file := range r.files {
		ast.Inspect(file, func(node ast.Node) bool {
			if call, is := node.(*ast.CallExpr); is {
				switch called := call.Fun.(type) {
				case *ast.SelectorExpr:
					visit(called.Sel.Name, call.Args)
				case *ast.Ident:
					visit(called.Name, call.Args)
				}
			}
			return true
		})
	}
}

// registered lists the routes that are given to a [http.ServeMux].
func (r *reader) registered() {
	r.calls(func(name string, arguments []ast.Expr) {
		if strings.HasPrefix(name, "Handle") && len(arguments) == 2 && r.text(arguments[0]) != "" {
			r.route(r.text(arguments[0]), arguments[1])
		}
	})
}

// chosen lists the routes among which a handler chooses by comparing methods and paths.
func (r *reader) chosen(handler string) {
	for object, function := range r.functions {
		if object.Name() != handler {
			continue
		}
		prefixes := map[types.Object]string{} // of the path, by the variable that says whether it has it
		ast.Inspect(function, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.AssignStmt:
				for _, text := range r.texts(node) {
					if last, is := node.Lhs[len(node.Lhs)-1].(*ast.Ident); is && strings.HasPrefix(text, "/") {
						prefixes[r.info.Defs[last]] = text
					}
				}
			case *ast.IfStmt:
				r.choice(node.Cond, node.Body, prefixes)
			case *ast.CaseClause:
				for _, condition := range node.List {
					r.choice(condition, &ast.BlockStmt{List: node.Body}, prefixes)
				}
			}
			return true
		})
	}
}

// choice lists a route if a condition is that of one.
func (r *reader) choice(condition ast.Expr, body ast.Node, prefixes map[types.Object]string) {
	method, path := "", ""
	for _, text := range r.texts(condition) {
		if strings.HasPrefix(text, "/") {
			path = text
		} else if text == strings.ToUpper(text) {
			method = text
		}
	}
	ast.Inspect(condition, func(node ast.Node) bool {
		if name, is := node.(*ast.Ident); is && prefixes[r.info.Uses[name]] != "" {
			path = prefixes[r.info.Uses[name]]
		}
		return true
	})
	if method != "" && path != "" {
		r.route(method+" "+path, body)
		for object, function := range r.functions {
			if object.Name() == "respondError" { // It answers with the error that any route returns.
				r.route(method+" "+path, function)
			}
		}
	}
}

// route lists one with all that its code reads of a request, and answers.
func (r *reader) route(pattern string, code ast.Node) {
	public, _, _ := strings.Cut(strings.TrimPrefix(r.Path(), modulePath), "/")
	name := public + " " + pattern
	r.to.Add(name, "")
	r.follow(code, name, map[types.Object]bool{})
}

func (r *reader) follow(code ast.Node, name string, seen map[types.Object]bool) {
	ast.Inspect(code, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncLit:
			if node != code {
				r.follow(node, name, seen) // what it returns is not what the function around it does
				return false
			}
		case *ast.ReturnStmt:
			if function, is := code.(*ast.FuncDecl); is {
				results := r.info.Defs[function.Name].(*types.Func).Signature().Results()
				for i, result := range node.Results {
					r.answer(results.At(i).Type(), result, name)
				}
			}
		case *ast.Ident:
			if object := r.info.Uses[node]; r.functions[object] != nil && !seen[object] {
				seen[object] = true
				r.follow(r.functions[object], name, seen)
			}
		case *ast.CallExpr:
			r.call(node, name)
		case *ast.IndexExpr:
			switch r.typeName(node.X) {
			case "net/http.Header":
				r.to.Add(name+" header "+r.text(node.Index), "")
			case "net/url.Values":
				r.to.Add(name+"?"+r.text(node.Index), "")
			}
		}
		return true
	})
}

// call lists what a call reads of a request, or answers.
func (r *reader) call(call *ast.CallExpr, name string) {
	if of, is := r.info.Types[call.Fun].Type.(*types.Signature); is && !of.Variadic() {
		for i, argument := range call.Args {
			r.answer(of.Params().At(i).Type(), argument, name)
		}
	}
	method, is := call.Fun.(*ast.SelectorExpr)
	if !is || len(call.Args) == 0 {
		return
	}
	switch of := r.typeName(method.X); {
	case of == "net/url.Values":
		r.to.Add(name+"?"+r.text(call.Args[0]), "")
	case of == "net/http.Header" && method.Sel.Name == "Get":
		r.to.Add(name+" header "+r.text(call.Args[0]), "")
	case of == "net/http.Header" && method.Sel.Name == "Set" && r.text(call.Args[0]) != "Content-Type":
		r.to.Add(name+" answers header "+r.text(call.Args[0]), "")
	}
}

// answer lists the fields of what is handed on as anything, to be written in JSON.
func (r *reader) answer(as types.Type, e ast.Expr, name string) {
	if i, is := as.(*types.Alias); !is || i.Obj().Name() != "any" {
		return
	}
	if literal, is := e.(*ast.CompositeLit); is && r.typeName(e) == "map[string]string" {
		for _, pair := range literal.Elts {
			r.to.Add(name+" answers "+r.text(pair.(*ast.KeyValueExpr).Key), "text")
		}
	}
	r.object(r.info.Types[e].Type, name+" answers ")
}

// object lists the fields of a type's JSON.
func (r *reader) object(of types.Type, prefix string) {
	if pointer, is := of.(*types.Pointer); is {
		of = pointer.Elem()
	}
	s, is := of.Underlying().(*types.Struct)
	if !is {
		return
	}
	for i := range s.NumFields() {
		if s.Field(i).Embedded() {
			r.object(s.Field(i).Type(), prefix)
			continue
		}
		name, option, tagged := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		missing := ""
		if tagged && option == "omitempty" {
			missing = "may be missing"
		}
		field := s.Field(i).Type()
		r.to.Add(prefix+name, inJSON(field), missing)
		below := prefix + name + "."
		if list, is := field.Underlying().(*types.Slice); is {
			field, below = list.Elem(), prefix+name+"[]."
		}
		r.object(field, below)
	}
}

// inJSON is what a type is written as.
func inJSON(t types.Type) string {
	if t.String() == "time.Time" {
		return "text"
	}
	switch t := t.Underlying().(type) {
	case *types.Pointer:
		return inJSON(t.Elem())
	case *types.Slice:
		if t.Elem().String() == "byte" {
			return "text in base64"
		}
		return "list"
	case *types.Basic:
		switch {
		case t.Info()&types.IsString != 0:
			return "text"
		case t.Info()&types.IsBoolean != 0:
			return "true or false"
		}
		return "number"
	}
	return "object"
}

func (r *reader) typeName(e ast.Expr) string {
	if of := r.info.Types[e].Type; of != nil {
		return of.String()
	}
	return ""
}

func TestHTTPKeepsItsPromises(t *testing.T) {
	m, p := compile(t), Promises{}
	newReader(m.read(t, "admin"), p).registered()
	newReader(m.read(t, "service/internal/httpapi"), p).chosen("route")
	p.Check(t, "http", *update)
}
