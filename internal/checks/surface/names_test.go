package surface

import (
	"go/token"
	"go/types"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/contract"
)

// A describer writes down what Go programs see of packages: every exported name, with its type.
type describer struct {
	// names of types, by the objects that stand for them. A type that was moved and has left an
	// alias keeps the name under which it was released: to programs it is the same type.
	names map[*types.TypeName]string
}

// newDescriber finds the names of the packages' types. Where one has several, released tells
// which of them is the older one.
func newDescriber(packages []*types.Package, released Promises) *describer {
	d := &describer{names: map[*types.TypeName]string{}}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			object, is := p.Scope().Lookup(name).(*types.TypeName)
			if !is || !object.Exported() {
				continue
			}
			of := standsFor(object)
			if of == nil {
				continue
			}
			shown, known := nameOf(object), d.names[of]
			if known == "" || declares(released[shown]) || of == object && !declares(released[known]) {
				d.names[of] = shown
			}
		}
	}
	return d
}

// standsFor is the declared type of this module that a name stands for, if it does: one that is
// generic with all that it leaves open.
func standsFor(name *types.TypeName) *types.TypeName {
	named, is := types.Unalias(name.Type()).(*types.Named)
	if !is || named.Obj().Pkg() == nil || !ours(named.Obj()) {
		return nil
	}
	if alias, is := name.Type().(*types.Alias); is && named.TypeArgs().Len() != alias.TypeParams().Len() {
		return nil
	}
	return named.Obj()
}

// ours says whether an object is declared in this module.
func ours(object types.Object) bool { return strings.HasPrefix(object.Pkg().Path(), modulePath) }

// declares says whether a meaning is that of a type of its own, and of no alias.
func declares(meaning string) bool {
	return strings.HasPrefix(meaning, "type")
}

// nameOf is how an object is called by those who import its package.
func nameOf(object types.Object) string {
	return strings.TrimPrefix(object.Pkg().Path(), modulePath) + "." + object.Name()
}

// describe adds what a package exports.
func (d *describer) describe(p *types.Package, to Promises) {
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		switch name := nameOf(object); object := object.(type) {
		case *types.Func:
			to.Add(name, d.text(object.Type()))
		case *types.Var:
			to.Add(name, "var "+d.text(object.Type()))
		case *types.Const:
			d.constant(object, name, to)
		case *types.TypeName:
			d.declared(object, to)
		}
	}
}

// constant describes a constant. Its value is a promise where it is one of a type, which may
// be stored or sent. A number without a type is a limit or a size, which may grow, and a text
// without one is for people.
func (d *describer) constant(c *types.Const, name string, to Promises) {
	kind := "const " + d.text(c.Type())
	basic, is := c.Type().(*types.Basic)
	switch {
	case is && basic.Kind() == types.UntypedString:
		to.Add(name, kind)
	case is && basic.Info()&types.IsUntyped != 0 && basic.Info()&types.IsNumeric != 0:
		to.Add(name, kind, "up to "+c.Val().ExactString())
	default:
		to.Add(name, kind+" "+c.Val().ExactString())
	}
}

// declared describes a type with all that can be reached through it.
func (d *describer) declared(object *types.TypeName, to Promises) {
	name, of := nameOf(object), standsFor(object)
	if of == nil || d.names[of] != name {
		to.Add(name, "alias of "+d.text(types.Unalias(object.Type())))
		return
	}
	named, _ := of.Type().(*types.Named)
	kind := "type" + d.parameters(named.TypeParams()) + " "
	switch under := named.Underlying().(type) {
	case *types.Interface:
		d.port(under, kind, name, to)
	case *types.Struct:
		if types.Comparable(named) {
			to.Add(name, kind+"struct")
		} else {
			to.Add(name, kind+"struct", "not comparable")
		}
		d.fields(under, name, to)
	default:
		to.Add(name, kind+d.text(under))
	}
	d.methods(named, name, to)
}

// port describes an interface. One that others may implement needs the same methods of them for
// ever. The released lines of sealed interfaces and of gRPC's list no methods; [closedSince] keeps
// those from growing, too.
func (d *describer) port(i *types.Interface, kind, name string, to Promises) {
	if !i.IsMethodSet() {
		to.Add(name, kind+d.text(i))
		return
	}
	var needed []string
	for method := range i.Methods() {
		needed = append(needed, method.Name())
	}
	slices.Sort(needed)
	if slices.ContainsFunc(needed, func(one string) bool { return !token.IsExported(one) }) || strings.HasPrefix(name, "api.") {
		to.Add(name, kind+"interface")
		return
	}
	to.Add(name, kind+"interface", "needs "+strings.Join(needed, ", "))
}

// fields describes the fields of a struct. New ones may come.
func (d *describer) fields(s *types.Struct, name string, to Promises) {
	for field := range s.Fields() {
		kind := "field "
		if field.Embedded() {
			kind = "embedded "
		}
		if field.Exported() {
			to.Add(name+"."+field.Name(), kind+d.text(field.Type()))
		}
	}
}

// methods describes the methods of a type, also those of what is embedded in it if that is ours.
func (d *describer) methods(named *types.Named, name string, to Promises) {
	var whole types.Type = types.NewPointer(named)
	if types.IsInterface(named) {
		whole = named
	}
	ofValue := types.NewMethodSet(named)
	for selection := range types.NewMethodSet(whole).Methods() {
		method, restriction := selection.Obj(), ""
		if !method.Exported() || !ours(method) {
			continue
		}
		if ofValue.Lookup(method.Pkg(), method.Name()) == nil {
			restriction = "of a pointer"
		}
		to.Add(name+"."+method.Name(), "method "+d.text(selection.Type()), restriction)
	}
}

// Packages that only TinyGo can compile, with a set of tags for which it does.
var forBoards = map[string][]string{
	"embedded/drivers/lm3s6965":     {"tinygo", "lm3s6965"},
	"embedded/drivers/pico":         {"tinygo", "pico"},
	"embedded/drivers/smartfusion2": {"tinygo", "smartfusion2"},
	"embedded/tinygo/target":        {"tinygo", "cortexm"},
}

func TestGoKeepsItsPromises(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("emulated boards are left out there: run it on another system, or in WSL")
	}
	compile(t).names(t, Released(t, "go")).Check(t, "go", *update)
}

// names lists what the packages of a module promise.
func (m *module) names(t *testing.T, released Promises) Promises {
	t.Helper()
	var packages []*types.Package
	for _, one := range m.importable {
		name := strings.TrimPrefix(one.ImportPath, modulePath)
		if tags := forBoards[name]; tags != nil {
			packages = append(packages, m.read(t, name, tags...).Package)
			continue
		}
		compiled, err := m.compiled.Import(one.ImportPath)
		if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, compiled)
	}
	now, d := Promises{}, newDescriber(packages, released)
	for _, one := range packages {
		d.describe(one, now)
	}
	return now
}

// A contract's scenarios are chosen, and left out, by their names.
func TestScenariosKeepTheirPromises(t *testing.T) {
	p := Promises{}
	for _, scenario := range contract.Scenarios() {
		p.Add(scenario.Name, "")
	}
	p.Check(t, "scenarios", *update)
}
