// Command schemas generates schemas for kubeconform from the OpenAPI description in the Kubernetes source code, so
// that validating a manifest needs no download:
//
//	schemas api/openapi-spec/swagger.json DIRECTORY
//
// The schemas reject unknown fields, as `kubectl apply --validate=strict` does.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

type object = map[string]any

func main() {
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "schemas:", err)
		os.Exit(1)
	}
}

func run(swagger, directory string) error {
	text, err := os.ReadFile(swagger)
	if err != nil {
		return err
	}
	var described struct{ Definitions map[string]object }
	var named struct {
		Definitions map[string]struct {
			Kinds []struct{ Group, Version, Kind string } `json:"x-kubernetes-group-version-kind"`
		}
	}
	if err := errors.Join(json.Unmarshal(text, &described), json.Unmarshal(text, &named)); err != nil {
		return err
	}
	all := described.Definitions
	for _, d := range all {
		if d["properties"] != nil {
			d["additionalProperties"] = false
		}
	}
	all["io.k8s.apimachinery.pkg.util.intstr.IntOrString"] = object{"type": []string{"string", "integer"}}
	// The chart sets rollingUpdate to null in order to remove that field, so the schema must allow null.
	all["io.k8s.api.apps.v1.RollingUpdateStatefulSetStrategy"]["type"] = []string{"object", "null"}
	for name, d := range named.Definitions {
		if len(d.Kinds) != 1 {
			// A definition with no kind is only part of an object, and a definition with several kinds, such as
			// DeleteOptions, is not a manifest.
			continue
		}
		needed := object{}
		collect(all, object{"$ref": "#/definitions/" + name}, needed)
		schema, err := json.Marshal(object{"$ref": "#/definitions/" + name, "definitions": needed})
		if err != nil {
			return err
		}
		file := strings.ToLower(d.Kinds[0].Kind)
		if group, _, _ := strings.Cut(d.Kinds[0].Group, "."); group != "" {
			file += "-" + group
		}
		file += "-" + d.Kinds[0].Version + ".json"
		if err := os.WriteFile(filepath.Join(directory, file), schema, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// collect copies the definitions that a schema refers to, directly or indirectly, from the map all to the map needed.
func collect(all map[string]object, schema any, needed object) {
	switch s := schema.(type) {
	case []any:
		for _, one := range s {
			collect(all, one, needed)
		}
	case object:
		if to, is := s["$ref"].(string); is {
			name := strings.TrimPrefix(to, "#/definitions/")
			if needed[name] == nil {
				needed[name] = all[name]
				collect(all, all[name], needed)
			}
		}
		for _, one := range s {
			collect(all, one, needed)
		}
	}
}
