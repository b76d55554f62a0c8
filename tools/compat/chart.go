package main

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
)

const chart = "deploy/helm/driftless"

// chart renders the released Helm chart and the current chart with the same values, and looks for differences that
// would break an upgrade.
func (comp *comparison) chart(ctx context.Context) error {
	if comp.Helm == "" {
		comp.logf("skipping the chart, which deploy/check/run compares with --helm")
		return nil
	}
	files, err := filepath.Glob(filepath.Join(comp.old.source, "deploy/check/values/*.yaml"))
	if err != nil {
		return err
	}
	for _, values := range append(files, filepath.Join(comp.old.source, chart, "values.yaml")) {
		was, err := comp.render(ctx, comp.old.source, values)
		if err != nil {
			return err
		}
		name := "the chart of " + comp.old.name + " is upgraded with the values of " + strings.TrimPrefix(values, comp.old.source+"/")
		is, err := comp.render(ctx, comp.new.source, values, "--is-upgrade")
		if err != nil {
			comp.recordError(name, err)
			continue
		}
		comp.record(name, upgradeProblems(was, is)...)
	}
	return nil
}

// render runs helm template and parses the manifests.
func (comp *comparison) render(ctx context.Context, source, values string, flags ...string) (map[string]object, error) {
	text, err := output(ctx, source, nil, slices.Concat([]string{comp.Helm, "template", "driftless", chart, "--values", values}, flags)...)
	if err != nil {
		return nil, err
	}
	return manifests([]byte(text))
}
