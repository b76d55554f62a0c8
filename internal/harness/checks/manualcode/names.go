package manualcode

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	inlineCode = regexp.MustCompile("`[^`]+`")
	dottedName = regexp.MustCompile(`[^\w./-]([A-Za-z]\w*(\.[A-Z]\w*)+)`)
)

// checkNames checks the names with a dot in a page's inline code. The package holds the page's own declarations.
func (c *checker) checkNames(page, prose string, own *types.Package) {
	for _, match := range dottedName.FindAllStringSubmatch(strings.Join(inlineCode.FindAllString(prose, -1), ""), -1) {
		c.Names++
		parts := strings.Split(match[1], ".")
		if !slices.ContainsFunc(c.meanings(parts[0], own), func(o types.Object) bool { return has(o, parts[1:]) }) {
			c.Problems = append(c.Problems, fmt.Sprintf("%s: undefined: %s", page, match[1]))
		}
	}
}

// meanings returns what a name may stand for: a declaration of the page, a type of this repository, or a package.
// Several packages have a Config, for example, and any of them may be meant.
func (c *checker) meanings(name string, own *types.Package) (objects []types.Object) {
	if declared := own.Scope().Lookup(name); declared != nil {
		return []types.Object{declared}
	}
	if token.IsExported(name) {
		for _, p := range c.packagesAt(ours(slices.Concat(slices.Collect(maps.Values(c.named))...))) {
			if declared := p.Scope().Lookup(name); declared != nil {
				objects = append(objects, declared)
			}
		}
		return objects
	}
	paths := ours(c.named[name])
	if len(paths) == 0 {
		paths = c.named[name]
	}
	for _, p := range c.packagesAt(paths) {
		objects = append(objects, types.NewPkgName(token.NoPos, nil, name, p))
	}
	return objects
}

// has reports whether a chain of members, such as Config.Storage, can be selected from a package, a type or a value.
func has(object types.Object, members []string) bool {
	if object == nil || len(members) == 0 {
		return object != nil
	}
	if imported, isPackage := object.(*types.PkgName); isPackage {
		return has(imported.Imported().Scope().Lookup(members[0]), members[1:])
	}
	member, _, _ := types.LookupFieldOrMethod(object.Type(), true, nil, members[0])
	return has(member, members[1:])
}
