package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// imageUID is the unprivileged UID that the container runs as. It is high so that it is unlikely to belong to a user on
// the host.
const imageUID = 65532

// The following types are from the OCI image specification
// (https://github.com/opencontainers/image-spec/blob/v1.1.1/spec.md).

type descriptor struct {
	Type        string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int               `json:"size"`
	Platform    *imagePlatform    `json:"platform,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

type imagePlatform struct {
	Processor string `json:"architecture"`
	System    string `json:"os"`
}

type imageConfiguration struct {
	imagePlatform
	Created time.Time `json:"created"`
	Run     struct {
		User       string              `json:"User"`
		Ports      map[string]struct{} `json:"ExposedPorts"`
		Variables  []string            `json:"Env"`
		Entrypoint []string            `json:"Entrypoint"`
		Command    []string            `json:"Cmd"`
		Directory  string              `json:"WorkingDir"`
		Volumes    map[string]struct{} `json:"Volumes"`
		Labels     map[string]string   `json:"Labels"`
	} `json:"config"`
	Files struct {
		Type   string   `json:"type"`
		Layers []string `json:"diff_ids"`
	} `json:"rootfs"`
}

type imageManifest struct {
	Schema int          `json:"schemaVersion"`
	Type   string       `json:"mediaType"`
	Config descriptor   `json:"config"`
	Layers []descriptor `json:"layers"`
}

type imageIndex struct {
	Schema    int          `json:"schemaVersion"`
	Type      string       `json:"mediaType"`
	Manifests []descriptor `json:"manifests"`
}

// A dockerManifest is the manifest that Docker before version 25 needs.
type dockerManifest struct {
	Config string
	Names  []string `json:"RepoTags"`
	Layers []string
}

const mediaType = "application/vnd.oci.image."

// image builds a container image as an OCI layout archive that older versions of Docker can load too. The image holds
// only the binary, its licences and SBOM, and an empty data directory, so it has no shell or system packages that would
// need security updates.
func (r *release) image(p platform, contents files) ([]byte, error) {
	layer, err := pack(append(slices.Clone(contents), file{name: "data/"}), r.date)
	if err != nil {
		return nil, err
	}
	archive := files{{name: "oci-layout", content: []byte(`{"imageLayoutVersion":"1.0.0"}`)}}
	put := func(kind string, content []byte) descriptor {
		sum := fmt.Sprintf("%x", sha256.Sum256(content))
		archive = append(archive, file{name: "blobs/sha256/" + sum, content: content})
		return descriptor{Type: mediaType + kind, Digest: "sha256:" + sum, Size: len(content)}
	}
	name := "driftless:" + r.version
	stored := put("layer.v1.tar+gzip", compress(layer))
	configuration := put("config.v1+json", encode(r.configuration(p, layer)))
	manifest := put("manifest.v1+json", encode(imageManifest{2, mediaType + "manifest.v1+json", configuration, []descriptor{stored}}))
	manifest.Platform = &imagePlatform{p.processor, p.system}
	manifest.Annotations = map[string]string{
		"org.opencontainers.image.ref.name": r.version,
		"io.containerd.image.name":          "docker.io/library/" + name,
	}
	archive = append(archive,
		file{name: "index.json", content: encode(imageIndex{2, mediaType + "index.v1+json", []descriptor{manifest}})},
		file{name: "manifest.json", content: encode([]dockerManifest{{archive[2].name, []string{name}, []string{archive[1].name}}})},
	)
	return pack(archive, r.date)
}

func (r *release) configuration(p platform, layer []byte) *imageConfiguration {
	c := &imageConfiguration{imagePlatform: imagePlatform{p.processor, p.system}, Created: r.date}
	c.Run.User = fmt.Sprintf("%d:%[1]d", imageUID)
	c.Run.Ports = map[string]struct{}{"7300/tcp": {}, "7400/tcp": {}}
	// Piped input needs a temporary file, and the volume is the only place that the container can write to.
	c.Run.Variables = []string{"TMPDIR=/data"}
	c.Run.Entrypoint = []string{"/driftless"}
	c.Run.Command = []string{"--help"}
	c.Run.Directory = "/data"
	c.Run.Volumes = map[string]struct{}{"/data": {}}
	c.Run.Labels = map[string]string{
		"org.opencontainers.image.title":    "driftless",
		"org.opencontainers.image.version":  r.version,
		"org.opencontainers.image.revision": r.commit,
		"org.opencontainers.image.created":  r.date.Format(time.RFC3339),
		"org.opencontainers.image.source":   "https://github.com/driftless-raft/driftless",
		"org.opencontainers.image.licenses": "MIT OR Apache-2.0",
		"driftless.core":                    raft.Fingerprint,
	}
	c.Files.Type = "layers"
	c.Files.Layers = []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))}
	return c
}

// encode returns a value as JSON. The types in this file can always be encoded, so an error would be a bug.
func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return text
}
