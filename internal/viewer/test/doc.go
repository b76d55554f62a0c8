// Package test tests the viewer in a browser. It is a separate module, to keep
// the browser driver out of the product's dependencies.
package test
