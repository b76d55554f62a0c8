package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	serviceAccountDirectory  = "/var/run/secrets/kubernetes.io/serviceaccount"
	kubernetesAnswerBytesMax = 4 << 20 // Kubernetes stores no object of more than 1.5 MiB
)

var errNoSuchObject = errors.New("no such object")

// A kubernetesAPI is the API server as a pod reaches it, limited to the pod's namespace. A few kinds of request don't
// justify client-go, which is larger than the rest of the program.
type kubernetesAPI struct {
	client    *http.Client
	address   string
	namespace string
}

// connectToKubernetes uses the service account of the pod that the program runs in.
func connectToKubernetes() (*kubernetesAPI, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("this command works only in a pod of Kubernetes, where the Helm chart runs it")
	}
	authority, err := os.ReadFile(filepath.Join(serviceAccountDirectory, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("the pod has no service account: %w", err)
	}
	namespace, err := os.ReadFile(filepath.Join(serviceAccountDirectory, "namespace"))
	if err != nil {
		return nil, fmt.Errorf("the pod has no service account: %w", err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	return &kubernetesAPI{
		client:    &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}}},
		address:   "https://" + net.JoinHostPort(host, port),
		namespace: string(namespace),
	}, nil
}

func (k *kubernetesAPI) statefulSetPath(name string) string {
	return "/apis/apps/v1/namespaces/" + k.namespace + "/statefulsets/" + name
}

func (k *kubernetesAPI) podPath(name string) string {
	return "/api/v1/namespaces/" + k.namespace + "/pods/" + name
}

func (k *kubernetesAPI) secretPath(name string) string {
	return "/api/v1/namespaces/" + k.namespace + "/secrets/" + name
}

// request sends a JSON body, if there is one, and decodes the answer unless into is nil.
func (k *kubernetesAPI) request(ctx context.Context, method, path, body string, into any) error {
	// Kubernetes rotates the token, so it is read for every request.
	token, err := os.ReadFile(filepath.Join(serviceAccountDirectory, "token"))
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, method, k.address+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	request.Header.Set("Content-Type", "application/json")
	switch {
	case request.URL.Query().Has("fieldManager"): // This is a server-side apply, and JSON is YAML.
		request.Header.Set("Content-Type", "application/apply-patch+yaml")
	case method == http.MethodPatch:
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := k.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it is only read
	answer := json.NewDecoder(io.LimitReader(response.Body, kubernetesAnswerBytesMax))
	switch {
	case response.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%w: %s", errNoSuchObject, path)
	case response.StatusCode >= http.StatusMultipleChoices:
		var refusal struct{ Message string }
		_ = answer.Decode(&refusal) // the status says enough
		return fmt.Errorf("%s %s: %s", method, path, cmp.Or(refusal.Message, response.Status))
	case into == nil:
		return nil
	}
	return answer.Decode(into)
}

func (k *kubernetesAPI) statefulSet(ctx context.Context, name string) (*statefulSet, error) {
	var set statefulSet
	return &set, k.request(ctx, http.MethodGet, k.statefulSetPath(name), "", &set)
}

// change writes to a StatefulSet, unless somebody else has done so since it was read.
func (k *kubernetesAPI) change(ctx context.Context, set *statefulSet, c *statefulSetChange) error {
	path, version := k.statefulSetPath(set.Metadata.Name), set.Metadata.ResourceVersion
	if c.currentRevision != "" {
		const patch = `{"metadata":{"resourceVersion":%q},"status":{"currentRevision":%q}}`
		return k.request(ctx, http.MethodPatch, path+"/status", fmt.Sprintf(patch, version, c.currentRevision), nil)
	}
	saved, rolling := "null", "null"
	if c.savedPartition > 0 {
		saved = fmt.Sprintf(`"%d"`, c.savedPartition)
	}
	if c.partition > 0 {
		rolling = fmt.Sprintf(`{"partition":%d}`, c.partition)
	}
	const patch = `{"metadata":{"resourceVersion":%q,"annotations":{%q:%s}},"spec":{"updateStrategy":{"rollingUpdate":%s}}}`
	return k.request(ctx, http.MethodPatch, path, fmt.Sprintf(patch, version, partitionAnnotation, saved, rolling), nil)
}

// secret returns the files of a Secret, or nil if the Secret does not exist.
func (k *kubernetesAPI) secret(ctx context.Context, name string) (secretFiles, error) {
	object := struct{ Data secretFiles }{secretFiles{}}
	err := k.request(ctx, http.MethodGet, k.secretPath(name), "", &object)
	if errors.Is(err, errNoSuchObject) {
		return nil, nil
	}
	return object.Data, err
}

// createSecret creates a Secret of the type TLS. It uses server-side apply, because a Role can limit that request to
// certain names, unlike a POST. Each request is a new field manager, so it fails with a conflict instead of overwriting
// a Secret that another job has created in the meantime.
func (k *kubernetesAPI) createSecret(ctx context.Context, s secret, labels map[string]string) error {
	body, err := json.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls",
		"metadata": map[string]any{"name": s.name, "labels": labels},
		"data":     s.files,
	})
	if err != nil {
		return err
	}
	return k.request(ctx, http.MethodPatch, k.secretPath(s.name)+"?fieldManager=driftless-"+rand.Text(), string(body), nil)
}

// A serverPod is the state of one server's pod.
type serverPod struct {
	id        uint32
	name, uid string
	present   bool // it exists, and is not being deleted
	running   bool // its container runs
	ready     bool
	justReady bool // it became ready less than clientsReturnTime ago
	stuck     bool // the pod can't be scheduled, or its container fails to start
	outdated  bool // the rollout is to replace it
}

// pod reads a server's pod. It is outdated unless it has this revision of the StatefulSet.
func (k *kubernetesAPI) pod(ctx context.Context, set string, id uint32, revision string) (serverPod, error) {
	var object struct {
		Metadata struct {
			UID, DeletionTimestamp string
			Labels                 map[string]string
		}
		Status struct {
			Conditions []struct {
				Type, Status       string
				LastTransitionTime time.Time
			}
			ContainerStatuses []struct {
				Name  string
				State struct {
					Running, Terminated *struct{}
					Waiting             struct{ Reason string }
				}
			}
		}
	}
	p := serverPod{id: id, name: fmt.Sprintf("%s-%d", set, id)}
	err := k.request(ctx, http.MethodGet, k.podPath(p.name), "", &object)
	if errors.Is(err, errNoSuchObject) {
		return p, nil
	}
	p.uid, p.present = object.Metadata.UID, object.Metadata.DeletionTimestamp == ""
	p.outdated = object.Metadata.Labels["controller-revision-hash"] != revision
	for _, c := range object.Status.Conditions {
		if c.Type == "Ready" && c.Status == "True" {
			p.ready = true
			p.justReady = isJustReady(time.Since(c.LastTransitionTime))
		}
		p.stuck = p.stuck || c.Type == "PodScheduled" && c.Status == "False"
	}
	for _, c := range object.Status.ContainerStatuses {
		if c.Name == "driftless" {
			failing := !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, c.State.Waiting.Reason)
			p.running, p.stuck = c.State.Running != nil, p.present && (failing || c.State.Terminated != nil)
		}
	}
	return p, err
}

// remove terminates a pod, but never a newer pod with the same name. A running server is evicted, so that the
// disruption budget decides between a rollout and a node drain that begin at the same moment. The budget would also
// protect a server that can't start, so such a server's pod is deleted instead.
func (k *kubernetesAPI) remove(ctx context.Context, p *serverPod) error {
	options := fmt.Sprintf(`{"preconditions":{"uid":%q}}`, p.uid)
	if !p.running {
		return k.request(ctx, http.MethodDelete, k.podPath(p.name), options, nil)
	}
	eviction := fmt.Sprintf(`{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":%q},"deleteOptions":%s}`, p.name, options)
	return k.request(ctx, http.MethodPost, k.podPath(p.name)+"/eviction", eviction, nil)
}
