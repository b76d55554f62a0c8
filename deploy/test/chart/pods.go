// Package chart runs the pods of the Helm chart without Kubernetes. Each pod becomes a Docker container with the
// command, environment, user and volumes that the rendered manifests specify, and is reachable under the host names
// that it would have in Kubernetes.
package chart

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// A manifest holds the fields of a Kubernetes object that this package uses.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string // set only for a ConfigMap
	Spec     struct {
		pod      `yaml:",inline"` // set only for a Pod
		Replicas int
		Service  string `yaml:"serviceName"`
		Template struct{ Spec pod }
	}
}

type pod struct {
	Init       []container `yaml:"initContainers"`
	Containers []container
	Volumes    []volume
	Security   struct {
		User int `yaml:"runAsUser"`
	} `yaml:"securityContext"`
}

type volume struct {
	Name      string
	ConfigMap *struct {
		Items []struct{ Key, Path string }
	} `yaml:"configMap"`
}

type container struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			Resource struct{ Resource string } `yaml:"resourceFieldRef"`
		} `yaml:"valueFrom"`
	}
	Mounts []struct {
		Volume string `yaml:"name"`
		At     string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
}

// A cluster stands in for Kubernetes. It holds the rendered chart, and runs the chart's pods in Docker.
type cluster struct {
	*testing.T
	helm, image string
	network     string
	objects     map[string]manifest // the objects that were rendered last, by "Kind/name"
	settings    string              // the directory of the ConfigMap's files
	secrets     map[string]string   // the directories of the Secrets' files, by volume name
}

// upgrade renders the chart with the given values. The first call renders it as `helm install` does, and later calls as
// `helm upgrade` does.
func (c *cluster) upgrade(values ...string) {
	c.Helper()
	repository, tag, _ := strings.Cut(c.image, ":")
	arguments := []string{"template", "driftless", "../../helm/driftless", "--set", "image.repository=" + repository + ",image.tag=" + tag + ",tls.source=secret,tls.clientSecret=clients,tls.peerSecret=peers"}
	for _, v := range values {
		arguments = append(arguments, "--set", v)
	}
	if len(c.objects) > 0 {
		arguments = append(arguments, "--is-upgrade")
	}
	c.objects = map[string]manifest{}
	for documents := yaml.NewDecoder(strings.NewReader(c.mustRun(c.helm, arguments...))); ; {
		var m manifest
		err := documents.Decode(&m)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			c.Fatal(err)
		}
		c.objects[m.Kind+"/"+m.Metadata.Name] = m
	}
	c.settings = c.TempDir()
	_ = os.Chmod(c.settings, 0o755)
	for _, item := range c.objects["StatefulSet/driftless"].Spec.Template.Spec.Volumes[0].ConfigMap.Items {
		path := filepath.Join(c.settings, item.Path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(c.objects["ConfigMap/driftless"].Data[item.Key]), 0o644)); err != nil {
			c.Fatal(err)
		}
	}
}

// start starts a server as the StatefulSet would. The server keeps its volume from any earlier run.
func (c *cluster) start(id int) {
	c.Helper()
	set := c.objects["StatefulSet/driftless"].Spec
	name := fmt.Sprintf("driftless-%d", id)
	fields := map[string]string{"metadata.name": name, "metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(id), "limits.memory": "1024"}
	c.mustRun("docker", c.container(&set.Template.Spec, &set.Template.Spec.Containers[0], fields, "run", "--detach", "--name", name,
		"--network-alias", name+"."+set.Service+".default.svc.cluster.local",
		"--network-alias", "driftless.default.svc.cluster.local")...)
}

// stop shuts a server down gracefully, as Kubernetes would, and keeps its volume.
func (c *cluster) stop(id int) {
	c.Helper()
	c.mustRun("docker", "stop", "--time", "30", fmt.Sprintf("driftless-%d", id))
	c.mustRun("docker", "rm", fmt.Sprintf("driftless-%d", id))
}

// job runs a job with the given UID and returns its output.
func (c *cluster) job(name, uid string) string {
	c.Helper()
	job, known := c.objects["Job/"+name]
	if !known {
		c.Fatalf("the chart has no job %s", name)
	}
	fields := map[string]string{"metadata.labels['batch.kubernetes.io/controller-uid']": uid}
	return c.mustRun("docker", c.container(&job.Spec.Template.Spec, &job.Spec.Template.Spec.Containers[0], fields, "run", "--rm")...)
}

// container appends the Docker arguments that start a pod's container to arguments. The map fields holds the values
// that Kubernetes would supply through the downward API, such as metadata.name.
func (c *cluster) container(of *pod, one *container, fields map[string]string, arguments ...string) []string {
	c.Helper()
	var pairs []string
	for _, e := range one.Env {
		if field := e.From.Field.Path + e.From.Resource.Resource; field != "" {
			value, known := fields[field]
			if !known {
				c.Fatalf("there is no field %s", field)
			}
			e.Value = value
		}
		value := strings.NewReplacer(pairs...).Replace(e.Value)
		pairs = append(pairs, "$("+e.Name+")", value)
		arguments = append(arguments, "--env", e.Name+"="+value)
	}
	arguments = append(arguments, "--network", c.network, "--user", fmt.Sprint(of.Security.User), "--read-only", "--cap-drop", "ALL")
	for _, m := range one.Mounts {
		from := cmp.Or(c.secrets[m.Volume], c.settings) + ":" + m.At + ":ro"
		if !slices.ContainsFunc(of.Volumes, func(v volume) bool { return v.Name == m.Volume }) {
			// The pod does not list this volume, so it comes from the StatefulSet's volumeClaimTemplates.
			from = fields["metadata.name"] + ":" + m.At
		}
		arguments = append(arguments, "--volume", from)
	}
	arguments = append(arguments, one.Image)
	for _, a := range one.Args {
		arguments = append(arguments, strings.NewReplacer(pairs...).Replace(a))
	}
	return arguments
}

// mustRun runs a command that must succeed.
func (c *cluster) mustRun(name string, arguments ...string) string {
	c.Helper()
	var said bytes.Buffer
	command := exec.Command(name, arguments...)
	command.Stderr = &said
	out, err := command.Output()
	if err != nil {
		c.Fatalf("%s %s: %v: %s", name, strings.Join(arguments, " "), err, said.String())
	}
	return strings.TrimSpace(string(out))
}
