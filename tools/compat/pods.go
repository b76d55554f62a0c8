package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

const plainManifests = "deploy/kubernetes/driftless.yaml"

// manifests checks that today's plain Kubernetes manifests can be applied over the released manifests, and that today's
// binary starts with the released manifests' settings.
func (comp *comparison) manifests(ctx context.Context) error {
	comp.logf("Kubernetes manifests")
	var both [2]map[string]object
	for i, source := range []string{comp.old.source, comp.new.source} {
		text, err := os.ReadFile(filepath.Join(source, plainManifests))
		if err != nil {
			return err
		}
		if both[i], err = manifests(text); err != nil {
			return fmt.Errorf("%s: %w", plainManifests, err)
		}
	}
	comp.record("today's plain manifests can be applied where the released ones were", upgradeProblems(both[0], both[1]))
	c, err := newCluster(filepath.Join(comp.folder, "pods"))
	if err != nil {
		return err
	}
	err = runPods(ctx, c, both[0], comp.new.program)
	comp.recordError("today's servers start as the released manifests say", errors.Join(err, c.Close()))
	return nil
}

// runPods starts a binary as the released manifests would, and runs their
// bootstrap job.
func runPods(ctx context.Context, c *cluster, objects map[string]object, program string) error {
	containers := objects["StatefulSet driftless"].list("spec", "template", "spec", "containers")
	jobs := objects["Job driftless-bootstrap"].list("spec", "template", "spec", "containers")
	if len(containers) != 1 || len(jobs) != 1 {
		return errors.New("the released manifests must have one server container and one bootstrap container")
	}
	for range podServers {
		m := c.add()
		words, environment, err := newPod(c, m.Number).command(program, containers[0], objects["ConfigMap driftless"])
		if err != nil {
			return err
		}
		if err := m.launch(ctx, environment, words...); err != nil {
			return err
		}
	}
	words, environment, err := newPod(c, 1).command(program, jobs[0], objects["ConfigMap driftless"])
	if err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	if _, err := output(within, c.Folder, environment, words...); err != nil {
		return verdict.FindingError(err.Error())
	}
	for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
		path := containers[0].text(probe, "httpGet", "path")
		for _, m := range c.members {
			finding := fmt.Sprintf("%s of server %d, GET %s, does not succeed", probe, m.Number, path)
			if err := proccluster.Until(ctx, finding, func(ctx context.Context) bool {
				o, err := (&request{method: "GET", path: path, plain: true}).send(ctx, m.AdminAddress)
				return err == nil && o.code == 200
			}); err != nil {
				return err
			}
		}
	}
	return nil
}

// podServers is how many servers the manifests have.
const podServers = 3

// A pod emulates a Kubernetes pod locally: volumes become folders, and DNS
// names become loopback addresses.
type pod struct {
	fields map[string]string // the values of the downward API's fields, such as metadata.name
	places *strings.Replacer // replaces the manifests' paths and host names with local equivalents
	etc    string            // the folder that stands in for /etc
}

func newPod(c *cluster, number int) *pod {
	p := &pod{etc: filepath.Join(c.Folder, fmt.Sprintf("etc-%d", number)), fields: map[string]string{
		"metadata.name": fmt.Sprintf("driftless-%d", number), "metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(number),
		"metadata.labels['batch.kubernetes.io/controller-uid']": "job-1", "limits.memory": "1024",
	}}
	places := []string{
		"driftless.default.svc.cluster.local", c.Host(1),
		"/data", filepath.Join(c.Folder, fmt.Sprintf("data-%d", number)),
		`":7`, fmt.Sprintf(`"%s.%d:7`, c.Subnet, number), "/etc", p.etc,
	}
	for other := 1; other <= podServers; other++ {
		places = append(places, fmt.Sprintf("driftless-%d.driftless-peers.default.svc.cluster.local", other), c.Host(other))
	}
	p.places = strings.NewReplacer(places...)
	return p
}

// command writes the files of the container's ConfigMap, and returns the container's command line and environment.
func (p *pod) command(program string, container, files object) (words, environment []string, err error) {
	for name, path := range map[string]string{"driftless.yaml": "driftless.yaml", "context": "context", "cluster.json": "contexts/cluster.json"} {
		path = filepath.Join(p.etc, "driftless", path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(p.places.Replace(files.text("data", name))), 0o600)); err != nil {
			return nil, nil, err
		}
	}
	var variables []string
	for _, variable := range container.list("env") {
		value := variable.text("value")
		if field := variable.text("valueFrom", "fieldRef", "fieldPath") + variable.text("valueFrom", "resourceFieldRef", "resource"); field != "" {
			value = p.fields[field]
		}
		value = strings.NewReplacer(variables...).Replace(value)
		variables = append(variables, "$("+variable.text("name")+")", value)
		environment = append(environment, variable.text("name")+"="+p.places.Replace(value))
	}
	words = []string{program}
	arguments, _ := container.at("args").([]any)
	for _, argument := range arguments {
		words = append(words, p.places.Replace(strings.NewReplacer(variables...).Replace(fmt.Sprint(argument))))
	}
	return words, environment, nil
}
