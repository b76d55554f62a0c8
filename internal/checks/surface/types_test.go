package surface

import (
	"fmt"
	"go/types"
	"strings"
)

// text formats a type without parameter names, which callers cannot depend on.
func (d *describer) text(t types.Type) string {
	switch t := t.(type) {
	case *types.Alias:
		if t.Obj().Pkg() == nil || !ours(t.Obj()) {
			return d.typeName(t.Obj()) + d.arguments(t.TypeArgs())
		}
		return d.text(types.Unalias(t))
	case *types.Named:
		return d.typeName(t.Obj()) + d.arguments(t.TypeArgs())
	case *types.Pointer:
		return "*" + d.text(t.Elem())
	case *types.Slice:
		return "[]" + d.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), d.text(t.Elem()))
	case *types.Map:
		return fmt.Sprintf("map[%s]%s", d.text(t.Key()), d.text(t.Elem()))
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + d.text(t.Elem())
	case *types.Signature:
		return "func" + d.parameters(t.TypeParams()) + d.signature(t)
	case *types.Struct:
		var fields []string
		for field := range t.Fields() {
			fields = append(fields, field.Name()+" "+d.text(field.Type()))
		}
		return "struct{" + strings.Join(fields, ", ") + "}"
	case *types.Interface:
		return d.literalInterface(t)
	case *types.Union:
		var terms []string
		for term := range t.Terms() {
			terms = append(terms, map[bool]string{true: "~"}[term.Tilde()]+d.text(term.Type()))
		}
		return strings.Join(terms, " | ")
	}
	return t.String() // a basic type, or a type parameter
}

// typeName is a type's name for those who import it.
func (d *describer) typeName(of *types.TypeName) string {
	if of.Pkg() == nil {
		return of.Name() // error, comparable
	}
	if shown := d.names[of]; shown != "" {
		return shown
	}
	return nameOf(of)
}

func (d *describer) signature(s *types.Signature) string {
	var parameters []string
	for parameter := range s.Params().Variables() {
		parameters = append(parameters, d.text(parameter.Type()))
	}
	if s.Variadic() {
		last := &parameters[len(parameters)-1]
		*last = "..." + strings.TrimPrefix(*last, "[]")
	}
	var results []string
	for result := range s.Results().Variables() {
		results = append(results, d.text(result.Type()))
	}
	text := "(" + strings.Join(parameters, ", ") + ")"
	switch len(results) {
	case 0:
		return text
	case 1:
		return text + " " + results[0]
	}
	return text + " (" + strings.Join(results, ", ") + ")"
}

func (d *describer) literalInterface(i *types.Interface) string {
	if i.Empty() {
		return "any"
	}
	var parts []string
	for embedded := range i.EmbeddedTypes() {
		parts = append(parts, d.text(embedded))
	}
	for method := range i.ExplicitMethods() {
		parts = append(parts, method.Name()+d.signature(method.Signature()))
	}
	return "interface{" + strings.Join(parts, ", ") + "}"
}

// parameters writes the type parameters of what is generic.
func (d *describer) parameters(list *types.TypeParamList) string {
	var texts []string
	for parameter := range list.TypeParams() {
		texts = append(texts, parameter.Obj().Name()+" "+d.text(parameter.Constraint()))
	}
	if texts == nil {
		return ""
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

// arguments writes what stands for them where it is used.
func (d *describer) arguments(list *types.TypeList) string {
	var texts []string
	for argument := range list.Types() {
		texts = append(texts, d.text(argument))
	}
	if texts == nil {
		return ""
	}
	return "[" + strings.Join(texts, ", ") + "]"
}
