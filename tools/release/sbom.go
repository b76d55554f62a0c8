package main

import (
	"cmp"
	"debug/buildinfo"
	"encoding/json"
	"net/url"
	"time"
)

// A component is a part of a program, as defined by CycloneDX 1.6
// (https://cyclonedx.org/docs/1.6/json/).
type component struct {
	Type       string     `json:"type"`
	Name       string     `json:"name"`
	Version    string     `json:"version"`
	Package    string     `json:"purl,omitempty"`
	Properties []property `json:"properties,omitempty"`
}

type property struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

type metadata struct {
	Timestamp time.Time `json:"timestamp"`
	Component component `json:"component"`
}

type sbom struct {
	Format     string      `json:"bomFormat"`
	Spec       string      `json:"specVersion"`
	Version    int         `json:"version"`
	Metadata   metadata    `json:"metadata"`
	Components []component `json:"components"`
}

// sbom returns the software bill of materials, from the binary's build
// information.
func (r *release) sbom(p platform, program *buildinfo.BuildInfo) ([]byte, error) {
	bill := sbom{Format: "CycloneDX", Spec: "1.6", Version: 1, Metadata: metadata{r.date, component{
		Type: "application", Name: "driftless", Version: r.version, Package: packageOf(program.Main.Path, r.version),
		Properties: []property{{"platform", p.String()}, {"commit", r.commit}},
	}}}
	bill.Components = []component{{Type: "library", Name: "std", Version: program.GoVersion, Package: packageOf("std", program.GoVersion)}}
	for _, m := range program.Deps {
		m = cmp.Or(m.Replace, m)
		bill.Components = append(bill.Components, component{
			Type: "library", Name: m.Path, Version: m.Version, Package: packageOf(m.Path, m.Version), Properties: []property{{"go.sum", m.Sum}},
		})
	}
	return json.MarshalIndent(bill, "", "  ")
}

// packageOf returns a module's package URL (purl), which identifies the module in an SBOM.
func packageOf(module, version string) string {
	return "pkg:golang/" + module + "@" + url.PathEscape(version)
}
