package surface

import (
	"errors"
	"fmt"
	"go/version"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A release holds the promises that one release added or changed.
type release struct {
	name string
	list Promises
}

// Check fails a test if p breaks a promise or has an unlisted entry. list is a
// file name without its extension. With update, new entries are written to
// next.
func (p Promises) Check(t testing.TB, list string, update bool) {
	t.Helper()
	if len(p) == 0 {
		t.Fatalf("nothing was found for %s.txt", list)
	}
	folder := packageDirectory(t)
	released := releases(t, folder, list)
	path := filepath.Join(folder, "next", list+".txt")
	next := read(t, path)
	if update {
		next = p.additions(released, next)
		if err := write(path, next); err != nil {
			t.Fatal(err)
		}
	}
	for _, violation := range p.violations(released, next) {
		t.Errorf("%s.txt: %s", list, violation)
	}
}

// packageDirectory returns this package's folder, from any package's test.
func packageDirectory(t testing.TB) string {
	t.Helper()
	at, err := os.Getwd()
	for err == nil {
		if _, missing := os.Stat(filepath.Join(at, "go.mod")); missing == nil {
			return filepath.Join(at, "internal", "checks", "surface")
		}
		if filepath.Dir(at) == at {
			err = errors.New("there is no go.mod above")
		}
		at = filepath.Dir(at)
	}
	t.Fatal(err)
	return ""
}

// releases returns each release's promises, oldest first.
func releases(t testing.TB, folder, list string) []release {
	t.Helper()
	folders, err := os.ReadDir(filepath.Join(folder, "released"))
	if err != nil {
		t.Fatal(err)
	}
	var all []release
	for _, one := range folders {
		all = append(all, release{one.Name(), read(t, filepath.Join(folder, "released", one.Name(), list+".txt"))})
	}
	slices.SortFunc(all, func(a, b release) int { return version.Compare("go"+a.name, "go"+b.name) })
	return all
}

// read returns the promises of a file, none if there is no such file.
func read(t testing.TB, path string) Promises {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return parse(string(text))
}

// write stores promises in a file, and removes it if there are none.
func write(path string, p Promises) error {
	if len(p) == 0 {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(p.String()), 0o644)
}

// since says which release promised a name first, and what it means after the latest one.
func since(released []release, name string) (first, meaning string) {
	for _, r := range released {
		if said, has := r.list[name]; has {
			meaning = said
			if first == "" {
				first = r.name
			}
		}
	}
	return first, meaning
}

// closedSince says which release has the interface or the gRPC service that a method belongs to, if any has.
func closedSince(released []release, method string) string {
	owner := ownerOf(method)
	for _, r := range released {
		if isInterface(r.list[owner]) {
			return r.name
		}
		for name, meaning := range r.list {
			if strings.HasPrefix(meaning, "rpc(") && ownerOf(name) == owner {
				return r.name
			}
		}
	}
	return ""
}

// ownerOf returns a name without its last part.
func ownerOf(name string) string { return name[:max(0, strings.LastIndex(name, "."))] }

func isInterface(meaning string) bool {
	kind, _, _ := strings.Cut(meaning, "; ")
	return strings.HasPrefix(kind, "type") && strings.HasSuffix(kind, " interface")
}

// additions returns the entries for next: new names, and released names with
// looser restrictions. A hand-written entry stays while it matches the code.
func (p Promises) additions(released []release, next Promises) Promises {
	added := Promises{}
	for name, now := range p {
		first, meaning := since(released, name)
		byHand, said := next[name]
		if first == "" || now != meaning && (isCompatible(meaning, now) || said && byHand == now) {
			added[name] = now
		}
	}
	return added
}

// violations compares p with the listed promises.
func (p Promises) violations(released []release, next Promises) []string {
	var found []string
	complain := func(line, about string, details ...any) {
		found = append(found, line+"\n\t"+fmt.Sprintf(about, details...))
	}
	all := maps.Clone(p)
	maps.Copy(all, next)
	for _, r := range released {
		maps.Copy(all, r.list)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		now, there := p[name]
		first, meaning := since(released, name)
		listed, isListed := next[name]
		switch {
		case first != "" && !there:
			complain(line(name, meaning), "is promised since release %s, and is gone: programs that use it break. "+
				"Bring it back, if need be as a second name for what replaced it", first)
		case first == "" && there && closedSince(released, name) != "":
			complain(line(name, now), "is added to an interface or a service of release %s: programs that implement it break. "+
				"Put the method into a new interface, and the call into a new service", closedSince(released, name))
		case there && (isListed && now == listed || !isListed && first != "" && now == meaning):
		case first != "" && !isCompatible(meaning, now):
			complain(line(name, meaning), "is promised since release %s, and is now %s: programs that use it break. "+
				"Bring it back, and give what is new a name of its own. If no program can notice, see package surface", first, now)
		case isListed:
			complain(line(name, listed), "is in next, was never released, and is not so any more: go generate ./internal/checks/surface")
		case first != "":
			complain(line(name, now), "asks less of programs than release %s did, and every later release will have to keep that. "+
				"If it is meant: go generate ./internal/checks/surface", first)
		default:
			complain(line(name, now), "is new, and every later release will have to keep it. If it is meant: go generate ./internal/checks/surface")
		}
	}
	return found
}

// Released are the promises of all releases, as the latest one has them.
func Released(t testing.TB, list string) Promises {
	t.Helper()
	all := Promises{}
	for _, r := range releases(t, packageDirectory(t), list) {
		maps.Copy(all, r.list)
	}
	return all
}
