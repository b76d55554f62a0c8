package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// An object is a Kubernetes object, or a part of one.
type object map[string]any

// at returns the value at a path of fields, or nil.
func (o object) at(path ...string) any {
	var value any = map[string]any(o)
	for _, name := range path {
		fields, _ := value.(map[string]any)
		value = fields[name]
	}
	return value
}

// text returns the value at a path as a string.
func (o object) text(path ...string) string {
	if value := o.at(path...); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

// part returns the nested object at a path of fields, or nil.
func (o object) part(path ...string) object {
	fields, _ := o.at(path...).(map[string]any)
	return fields
}

// list returns the list of objects at a path of fields.
func (o object) list(path ...string) []object {
	var objects []object
	values, _ := o.at(path...).([]any)
	for _, value := range values {
		fields, _ := value.(map[string]any)
		objects = append(objects, fields)
	}
	return objects
}

// manifests parses YAML documents, and returns the objects by their kind and name, such as "Service driftless".
func manifests(text []byte) (map[string]object, error) {
	objects := map[string]object{}
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var o map[string]any
		err := documents.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err != nil {
			return nil, err
		}
		if len(o) > 0 {
			objects[object(o).text("kind")+" "+object(o).text("metadata", "name")] = o
		}
	}
}

// mutableStatefulSetFields lists the only fields of a StatefulSet's spec that Kubernetes allows an update to change.
var mutableStatefulSetFields = []string{
	"replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit",
	"persistentVolumeClaimRetentionPolicy", "minReadySeconds",
}

// immutableFields lists fields of Services and StorageClasses that Kubernetes does not allow an update to change.
var immutableFields = map[string][][]string{
	"Service":      {{"spec", "clusterIP"}},
	"StorageClass": {{"provisioner"}, {"parameters"}, {"reclaimPolicy"}, {"volumeBindingMode"}},
}

// versionLabels are the labels that change with every release, and are therefore not compared.
var versionLabels = []string{"app.kubernetes.io/version", "helm.sh/chart"}

// upgradeProblems lists the problems of applying new manifests over earlier
// ones.
func upgradeProblems(was, is map[string]object) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(was)) {
		before := was[name]
		after := is[name]
		kind := before.text("kind")
		if kind == "Job" || before.at("metadata", "annotations", "helm.sh/hook") != nil {
			continue // Jobs and Helm hooks run once or are recreated, so they are not updated in place.
		}
		if after == nil {
			found = append(found, name+" is missing")
			continue
		}
		differences := changedKeys(before.part("metadata", "labels"), after.part("metadata", "labels"), "label", versionLabels...)
		for _, path := range immutableFields[kind] {
			if !reflect.DeepEqual(before.at(path...), after.at(path...)) {
				differences = append(differences, fmt.Sprintf("%s was changed, which Kubernetes refuses", strings.Join(path, ".")))
			}
		}
		switch kind {
		case "StatefulSet":
			differences = append(differences, statefulSet(before, after)...)
		case "Service":
			differences = append(differences, service(was, before, after)...)
		}
		for _, difference := range differences {
			found = append(found, name+": "+difference)
		}
	}
	return found
}

// changedKeys describes each key of the old map that is missing from the new map or has another value there, except for
// the ignored keys.
func changedKeys(was, is map[string]any, what string, ignored ...string) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if !slices.Contains(ignored, name) && !reflect.DeepEqual(was[name], is[name]) {
			found = append(found, fmt.Sprintf("%s %s is %v, and was %v", what, name, is[name], was[name]))
		}
	}
	return found
}

// statefulSet lists the changes of a StatefulSet that Kubernetes would refuse, or that could break what relies on the
// pods' labels and containers.
func statefulSet(was, is object) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(was.part("spec"))) {
		if !slices.Contains(mutableStatefulSetFields, name) && !reflect.DeepEqual(was.at("spec", name), is.at("spec", name)) {
			found = append(found, fmt.Sprintf("spec.%s was changed, which Kubernetes refuses", name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(is.part("spec"))) {
		if !slices.Contains(mutableStatefulSetFields, name) && was.at("spec", name) == nil {
			found = append(found, fmt.Sprintf("spec.%s is new, which Kubernetes refuses", name))
		}
	}
	before := was.part("spec", "template")
	after := is.part("spec", "template")
	found = append(found, changedKeys(before.part("metadata", "labels"), after.part("metadata", "labels"), "label")...)
	containers := map[string]object{}
	for _, c := range after.list("spec", "containers") {
		containers[c.text("name")] = c
	}
	for _, c := range before.list("spec", "containers") {
		found = append(found, changedKeys(container(c), container(containers[c.text("name")]), "container "+c.text("name"))...)
	}
	return found
}

// container returns a container's ports, mounts and probes, because users' monitoring, patches and scripts rely on
// those.
func container(c object) map[string]any {
	relied := map[string]any{}
	for _, port := range c.list("ports") {
		relied["port "+port.text("name")] = port.text("containerPort")
	}
	for _, mount := range c.list("volumeMounts") {
		relied["mount "+mount.text("name")] = mount.text("mountPath")
	}
	for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
		relied[probe] = c.text(probe, "httpGet", "path") + " at port " + c.text(probe, "httpGet", "port")
	}
	return relied
}

// service lists the ports of a Service that have changed or are missing. It also checks that the Service's new selector
// still matches the pods of the old manifests in all, because those pods keep running during a rollout.
func service(all map[string]object, was, is object) []string {
	ports := func(o object) map[string]any {
		found := map[string]any{}
		for _, port := range o.list("spec", "ports") {
			found[port.text("name")] = port.text("port")
		}
		return found
	}
	found := changedKeys(ports(was), ports(is), "port")
	for name, o := range all {
		labels := o.part("spec", "template", "metadata", "labels")
		if o.text("kind") == "StatefulSet" && len(changedKeys(was.part("spec", "selector"), labels, "")) == 0 {
			for _, difference := range changedKeys(is.part("spec", "selector"), labels, "") {
				found = append(found, fmt.Sprintf("it no longer selects pods of %s: label%s", name, difference))
			}
		}
	}
	return found
}
