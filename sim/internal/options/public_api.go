package options

import (
	"cmp"
	"reflect"

	"github.com/driftless-raft/driftless/trace"
)

//go:generate go test -run Released -update

// releasedName returns the name of an option in package sim, recordings and reports. An option that
// release 0.6.0 knew by another name has that in its tag.
func releasedName(option *reflect.StructField) string {
	return cmp.Or(option.Tag.Get("released"), option.Name)
}

// Released converts options for package sim.
func (o *Options) Released() (released Released) {
	copyFields(&released, o)
	return released
}

// Internal converts the options that package sim was given.
func Internal(released *Released) *Options {
	o := new(Options)
	copyFields(o, released)
	return o
}

// String lists the options that are not zero.
func (r Released) String() string { return Internal(&r).String() }

// Listed is like [Options.Listed].
func (r *Released) Listed() []trace.Option { return Internal(r).Listed() }

// copyFields copies between two structs whose fields differ only in their names.
func copyFields(to, from any) {
	target, source := reflect.ValueOf(to).Elem(), reflect.ValueOf(from).Elem()
	if target.NumField() != source.NumField() {
		panic("options: an option was added or removed: run go generate ./sim/internal/options")
	}
	for i := range source.NumField() {
		target.Field(i).Set(source.Field(i))
	}
}
