package options

import (
	"reflect"

	"github.com/driftless-raft/driftless/trace"
)

//go:generate go test -run Released -update

// Released converts the options to the type that package sim exports.
func (o *Options) Released() (released Released) {
	copyFields(&released, o)
	return released
}

// Internal converts the options that package sim was given to the type that the simulator uses.
func Internal(released *Released) *Options {
	o := new(Options)
	copyFields(o, released)
	return o
}

// String lists the kind of store and the options that are not zero, as NAME=VALUE pairs that are separated by spaces.
func (r Released) String() string { return Internal(&r).String() }

// Listed returns the names and values of the kind of store and of the options that are not zero.
func (r *Released) Listed() []trace.Option { return Internal(r).Listed() }

// copyFields copies between two structs whose fields differ only in their names.
func copyFields(to, from any) {
	target := reflect.ValueOf(to).Elem()
	source := reflect.ValueOf(from).Elem()
	if target.NumField() != source.NumField() {
		panic("options: an option was added or removed: run go generate ./sim/internal/options")
	}
	for i := range source.NumField() {
		target.Field(i).Set(source.Field(i))
	}
}
