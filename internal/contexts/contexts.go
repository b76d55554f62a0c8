// Package contexts reads the contexts that the command line keeps.
package contexts

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// A Context is a name for a cluster's addresses and credentials. Each is a JSON file in the user's state
// directory, which may also be edited by hand.
type Context struct {
	Name    string `json:"-"`
	Cluster uint64 `json:"-"` // the cluster that it was first used with, if any: others are refused
	// Members are the client addresses that the members of that cluster had then.
	Members []string `json:"-"`

	Servers     []string `json:"servers"`               // addresses for clients, of some of the cluster's servers or all
	CA          string   `json:"ca,omitempty"`          // CA certificate that the servers' certificates are checked against; without it, connections are plaintext
	Certificate string   `json:"certificate,omitempty"` // certificate file to present to the servers
	Key         string   `json:"key,omitempty"`         // private key of the certificate, if it is in a file of its own
	Directory   string   `json:"directory,omitempty"`   // the directory of a local cluster started by 'driftless up'
}

// Names matches the valid names of contexts.
var Names = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// StateDirectory returns the directory for contexts and the default local cluster.
func StateDirectory() (string, error) {
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "driftless"), nil
	}
	if runtime.GOOS == "windows" || runtime.GOOS == "darwin" {
		state, err := os.UserConfigDir()
		return filepath.Join(state, "driftless"), err
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("%w: set HOME or XDG_STATE_HOME to find the contexts, or User= in a systemd unit", err)
	}
	return filepath.Join(home, ".local", "state", "driftless"), nil
}

// Path returns the file of a context.
func Path(name string) (string, error) {
	if !Names.MatchString(name) {
		return "", fmt.Errorf("%q is not a valid context name: use up to 64 letters, digits, dots, dashes and underscores, beginning with a letter or digit", name)
	}
	state, err := StateDirectory()
	return filepath.Join(state, "contexts", name+".json"), err
}

// ClusterNumberPath returns the file that holds a context's cluster ID and then its members, one per line. Version 1 of
// the context's own file has no fields for them.
func ClusterNumberPath(context string) string {
	return strings.TrimSuffix(context, ".json") + ".cluster"
}

// CurrentPath returns the file that names the context in use.
func CurrentPath() (string, error) {
	state, err := StateDirectory()
	return filepath.Join(state, "context"), err
}

// Current returns the name of the context in use, or empty.
func Current() (string, error) {
	path, err := CurrentPath()
	if err != nil {
		return "", err
	}
	name, err := userfile.ReadText(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return strings.TrimSpace(string(name)), nil
}

// Load reads a context: the one in use, if no name is given.
func Load(name string) (*Context, error) {
	if name == "" {
		if named, isSet := os.LookupEnv("DRIFTLESS_CONTEXT"); isSet && named == "" { // A script has failed to name its cluster.
			return nil, errors.New("DRIFTLESS_CONTEXT is empty: set it to the name of a context, or unset it for the current context")
		}
		used, err := Current()
		if err != nil {
			return nil, err
		}
		if used == "" {
			return nil, ErrNoCluster
		}
		name = used
	}
	path, err := Path(name)
	if err != nil {
		return nil, err
	}
	text, err := userfile.ReadText(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no context %q: 'driftless context list' lists them", name)
	}
	if err != nil {
		return nil, err
	}
	c := &Context{Name: name}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(c); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(c.Servers) == 0 {
		return nil, fmt.Errorf("%s: servers is missing", path)
	}
	for _, file := range []*string{&c.CA, &c.Certificate, &c.Key, &c.Directory} {
		*file = userfile.ExpandHome(*file)
	}
	pinned, err := userfile.ReadText(ClusterNumberPath(path))
	if err == nil {
		number, members, _ := strings.Cut(strings.TrimSpace(string(pinned)), "\n")
		c.Members = strings.Fields(members)
		c.Cluster, err = strconv.ParseUint(strings.TrimSpace(number), 16, 64)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s must hold the cluster ID: %w", ClusterNumberPath(path), err)
	}
	return c, nil
}

// ErrNoCluster is returned if no context is named or in use. Its text says how to start or name a cluster.
var ErrNoCluster = errors.New("no cluster is running; start one with `driftless up`, or name one with `driftless context add`")

// TLS returns the TLS settings, or nil for plaintext. New connections present a rotated client certificate.
func (c *Context) TLS() (*tls.Config, error) {
	if c.CA == "" {
		return nil, nil
	}
	own, err := certificate.Open(certificate.Files{Authority: c.CA, Certificate: c.Certificate, Key: c.Key}, func(error) {})
	if err != nil {
		return nil, err
	}
	settings := own.ClientConfig()
	present, err := settings.GetClientCertificate(nil)
	settings.Certificates = []tls.Certificate{*present}
	return settings, err
}
