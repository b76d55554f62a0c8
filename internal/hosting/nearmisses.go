package hosting

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/driftless-raft/driftless/statemachine"
)

// A NearMiss is an ability that a machine seems meant to have, and that a server would not use.
type NearMiss struct {
	Text string
	// LosesWrites says that acknowledged commands would be lost, and that the intent is beyond doubt. A program may have
	// methods of the same names for its own purposes.
	LosesWrites bool
}

// Check returns an error if the state machine is unusable or has a near miss that would lose writes. Otherwise it
// returns a warning for each near miss.
func (d *Descriptor) Check() (warnings []string, _ error) {
	switch p := d.Program; {
	case p.Machine == nil:
		return nil, errors.New("the state machine is nil")
	case p.CommitsEach && p.Database == nil:
		return nil, errors.New("the state machine has CommitEachCommand, and no Database")
	case p.table != nil && p.Database != nil && d.Kind != Direct:
		return nil, errors.New("a service stores its own sessions in the database: leave session.Machine out")
	}
	for _, miss := range append(d.Program.mistyped(), d.Program.hidden()...) {
		if miss.LosesWrites {
			return nil, errors.New("acknowledged commands would be lost: " + miss.Text)
		}
		warnings = append(warnings, miss.Text)
	}
	return warnings, nil
}

// CheckForRecovery returns the error of [Descriptor.Check], unless that is about versions, which a recovery ignores.
func (d *Descriptor) CheckForRecovery() error {
	program, hosted := *d.Program, *d
	program.Versions, hosted.Program = struct{ statemachine.Versioned }{}, &program
	_, err := hosted.Check()
	return err
}

// mistyped returns the abilities for which the user's value has methods that don't fit, or that can't be passed on.
func (p *Program) mistyped() (misses []NearMiss) {
	if p.own == nil {
		return nil
	}
	if p.Database == nil {
		misses = append(misses, mistypedDatabase(p.own)...)
	}
	if p.Versions == nil {
		misses = append(misses, MistypedVersions(p.own, "[]byte")...)
	}
	if !p.ownDigest && withAllMethods(p.own).MethodByName("Digest").IsValid() {
		misses = append(misses, NearMiss{Text: fmt.Sprintf(
			"servers do not compare the Digest of %T: to add it, stop the whole cluster, and see statemachine.Declared", p.own)})
	}
	if _, streams := p.own.(statemachine.Streaming); streams && p.table != nil {
		misses = append(misses, NearMiss{Text: fmt.Sprintf(
			"within session.Machine, the snapshots of %T are held in memory: package service streams them", p.own)})
	}
	return misses
}

// withAllMethods returns value if it is a pointer, and otherwise a pointer to a copy, so that methods with pointer
// receivers are found too.
func withAllMethods(value any) reflect.Value {
	v := reflect.ValueOf(value)
	if v.Kind() == reflect.Pointer {
		return v
	}
	pointer := reflect.New(v.Type())
	pointer.Elem().Set(v)
	return pointer
}

func mistypedDatabase(own any) []NearMiss {
	v := withAllMethods(own)
	_, commits := reflect.TypeAssert[interface {
		Commit(key string, record []byte) error
	}](v)
	_, records := reflect.TypeAssert[interface {
		Record(key string) ([]byte, error)
	}](v)
	hasBoth := v.MethodByName("Commit").IsValid() && v.MethodByName("Record").IsValid()
	if !hasBoth && !commits && !records {
		return nil
	}
	isSure := hasBoth && (commits || records && v.MethodByName("Commit").Type().NumIn() >= 2 || keepsRecords(v))
	return []NearMiss{{LosesWrites: isSure, Text: fmt.Sprintf(
		"a server never commits %T, which does not implement statemachine.Durable: it needs Commit(string, []byte) error and "+
			"Record(string) ([]byte, error), and must be a pointer if their receiver is one", own)}}
}

// keepsRecords reports whether Record returns the bytes that Commit takes under a key.
func keepsRecords(v reflect.Value) bool {
	commit, record, bytes := v.MethodByName("Commit").Type(), v.MethodByName("Record").Type(), reflect.TypeFor[[]byte]()
	return commit.NumIn() == 2 && record.NumIn() == 1 && record.NumOut() > 0 &&
		commit.In(0) == record.In(0) && commit.In(1) == bytes && record.Out(0) == bytes
}

// MistypedVersions returns the near miss, if any, of a value whose Version and Needs methods do not have the signatures
// required for the named command type. No writes are lost until the value has a second version.
func MistypedVersions(own any, command string) []NearMiss {
	v := withAllMethods(own)
	version, hasNeeds := v.MethodByName("Version"), v.MethodByName("Needs").IsValid()
	_, versionFits := reflect.TypeAssert[interface{ Version() uint32 }](v)
	if !versionFits && !hasNeeds {
		return nil
	}
	miss := NearMiss{Text: fmt.Sprintf("a server ignores the versions of %T: it needs Version() uint32 and "+
		"Needs(%s) uint32, and must be a pointer if their receiver is one", own, command)}
	if hasNeeds && version.IsValid() && version.Type().NumIn() == 0 && version.Type().NumOut() == 1 {
		number := version.Call(nil)[0]
		miss.LosesWrites = number.CanUint() && number.Uint() > 1 || number.CanInt() && number.Int() > 1
	}
	return []NearMiss{miss}
}
