package main

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
)

const chart = "deploy/helm/driftless"

// chart renders the released Helm chart and the current chart with the same values, and checks that an upgrade between
// them would work.
func (t *comparison) chart(ctx context.Context) error {
	what := "today's chart upgrades the released one"
	if t.Helm == "" {
		t.report.Results = append(t.report.Results, result{Release: t.old.name, What: what, Elsewhere: "deploy/check/run, which has Helm"})
		return nil
	}
	t.logf("Helm chart")
	files, err := filepath.Glob(filepath.Join(t.old.source, "deploy/check/values/*.yaml"))
	if err != nil {
		return err
	}
	for _, values := range append(files, filepath.Join(t.old.source, chart, "values.yaml")) {
		was, err := t.render(ctx, t.old.source, values)
		if err != nil {
			return err
		}
		name := what + " with the values of " + strings.TrimPrefix(values, t.old.source+"/")
		is, err := t.render(ctx, t.new.source, values, "--is-upgrade")
		if err != nil {
			t.recordError(name, err)
			continue
		}
		t.record(name, upgradeProblems(was, is))
	}
	return nil
}

// render runs helm template and parses the manifests.
func (t *comparison) render(ctx context.Context, source, values string, flags ...string) (map[string]object, error) {
	text, err := output(ctx, source, nil, slices.Concat([]string{t.Helm, "template", "driftless", chart, "--values", values}, flags)...)
	if err != nil {
		return nil, err
	}
	return manifests([]byte(text))
}
