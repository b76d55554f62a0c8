package surface

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// A schema is a part of the chart's values.schema.json.
type schema map[string]any

// A chart lists what values it takes.
type chart struct {
	definitions schema
	to          Promises
}

// part is the schema that stands under a keyword, or the one that it refers to.
func (c *chart) part(of any) schema {
	s, _ := of.(map[string]any)
	if reference, is := s["$ref"].(string); is {
		return c.part(c.definitions[strings.TrimPrefix(reference, "#/$defs/")])
	}
	return s
}

// describe lists a value with its default, and those in it.
func (c *chart) describe(s schema, name string, value any) {
	kind, _ := s["type"].(string)
	if several, is := s["type"].([]any); is {
		kind = compact(several)
	}
	fields, restrictions := c.part(s["properties"]), []string(nil)
	if fields == nil && value != nil {
		kind = strings.TrimSpace(kind + " by default " + compact(value))
	}
	for _, keyword := range slices.Sorted(maps.Keys(s)) {
		restrictions = append(restrictions, restriction(keyword, s[keyword]))
	}
	c.to.Add(name, kind, restrictions...)
	of, _ := value.(map[string]any)
	for field, is := range fields {
		c.describe(c.part(is), name+"."+field, of[field])
	}
	if items := c.part(s["items"]); items != nil {
		c.describe(items, name+"[]", nil)
	}
}

// restriction is what a keyword of a schema demands.
func restriction(keyword string, value any) string {
	list := func() string {
		var texts []string
		for _, one := range value.([]any) {
			texts = append(texts, fmt.Sprintf("%q", one))
		}
		return strings.Join(texts, ", ")
	}
	switch keyword {
	case "$schema", "$defs", "title", "description", "type", "properties", "items":
		return ""
	case "enum":
		return "one of " + list()
	case "required":
		return "needs " + list()
	case "minimum":
		return "from " + compact(value)
	case "maximum":
		return "up to " + compact(value)
	}
	return keyword + " " + compact(value)
}

func compact(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// objects lists what the chart makes of a cluster: names that others use, and what Kubernetes
// does not let an upgrade change.
func objects(manifests io.Reader, to Promises) error {
	for decoder := yaml.NewDecoder(manifests); ; {
		var object struct {
			Kind     string
			Metadata struct{ Name string }
			Spec     map[string]any
		}
		if err := decoder.Decode(&object); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		name := object.Kind + " " + object.Metadata.Name
		to.Add(name, "object")
		kept := map[string][]string{"Service": {"ports", "selector"}, "StatefulSet": {"serviceName", "podManagementPolicy", "selector", "volumeClaimTemplates"}}
		for _, field := range kept[object.Kind] {
			to.Add(name+" "+field, compact(object.Spec[field]))
		}
	}
}

func TestTheChartKeepsItsPromises(t *testing.T) {
	read := func(name string, unmarshal func([]byte, any) error, into any) {
		text, err := os.ReadFile(root + "/deploy/helm/driftless/" + name)
		if err == nil {
			err = unmarshal(text, into)
		}
		if err != nil {
			t.Fatal(name, err)
		}
	}
	var whole schema
	var values map[string]any
	read("values.schema.json", json.Unmarshal, &whole)
	read("values.yaml", func(text []byte, into any) error { return yaml.Unmarshal(text, into) }, &values)
	p := Promises{}
	c := &chart{to: p}
	c.definitions = c.part(whole["$defs"])
	c.describe(whole, "values", values)
	manifests, err := os.ReadFile(root + "/deploy/kubernetes/driftless.yaml")
	if err == nil {
		err = objects(bytes.NewReader(manifests), p)
	}
	if err != nil {
		t.Fatal(err)
	}
	p.Check(t, "chart", *update)
}
