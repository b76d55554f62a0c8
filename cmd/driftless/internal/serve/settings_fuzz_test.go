package serve

import (
	"maps"
	"testing"

	"go.yaml.in/yaml/v4"
)

// FuzzSettings reads whatever stands in a file of settings: what is accepted means the same when
// it is written down again.
func FuzzSettings(f *testing.F) {
	line, _ := serveParser(f)
	command := line.Model.Children[0]
	for _, c := range line.Model.Children {
		if c.Name == "serve" {
			command = c
		}
	}
	f.Add([]byte("directory: d\nheartbeat: 100ms\npeers: {1: 10.0.0.1:7000, 2: 10.0.0.2:7000}\n"))
	f.Add([]byte("directory: &a [*a]"))
	f.Fuzz(func(t *testing.T, text []byte) {
		fields, err := parseSettings("f.yaml", text, command)
		if err != nil {
			return
		}
		written, err := yaml.Marshal(fields)
		if err != nil {
			t.Fatal(err)
		}
		again, err := parseSettings("f.yaml", written, command)
		if err != nil || !maps.Equal(again, fields) {
			t.Errorf("%q is %v, and then %v, %v", text, fields, again, err)
		}
	})
}
