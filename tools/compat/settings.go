package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/driftless-raft/driftless/cmd/driftless/certificate"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// settings maps the names of flags of 'driftless serve', without the leading dashes, to their values.
type settings map[string]string

// settingsOf returns the settings of four servers. Server 1 bootstraps a cluster, server 2 joins that cluster, server 3
// replaces server 2, and server 4 uses TLS. [comparison.configure] returns an error if a release has a setting that
// none of the four servers uses.
func settingsOf(c *cluster) []settings {
	var all []settings
	for number := 1; number <= 4; number++ {
		all = append(all, settings{
			"directory": filepath.Join(c.Folder, fmt.Sprint(number)),
			"address":   c.Address(number, clientPort), "peer-address": c.Address(number, peerPort),
			"log-format": "json", "log-level": "debug", "segment-bytes": "8388608", "journal-bytes": "16777216",
		})
	}
	maps.Copy(all[0], settings{
		"advertise": c.Address(1, clientPort), "peer-advertise": c.Address(1, peerPort),
		"peers": "1=" + c.Address(1, peerPort) + ",2=" + c.Address(2, peerPort), "plaintext": "true",
		"election-timeout": "700ms", "heartbeat": "100ms", "lease-reads": "true", "clock-error": "400", "snapshot-rate": "1048576", "events": "2000",
		"admin-address": c.Address(1, adminPort), "trace-collector": "http://" + c.Address(1, 4317), "trace-rate": "0.5",
		"backup-to": filepath.Join(c.Folder, "backups"), "backup-every": "2h", "backup-keep": "3", "backup-keep-for": "48h",
		"hosts": "store.example", "origins": "https://page.example", "quota-bytes": "67108864", "trust-vm-clock": "true",
	})
	maps.Copy(all[1], settings{"join": c.Address(1, clientPort), "id": "2", "learner": "true", "wait": "true"})
	maps.Copy(all[2], settings{"join": c.Address(1, clientPort), "id": "2", "replace": "true", "join-once": "true"})
	maps.Copy(all[3], settings{
		"ca": certificateFile(c, "ca"), "certificate": certificateFile(c, "server"), "key": certificateFile(c, "server"), "operators": "alice,driftless server",
		"peer-ca": certificateFile(c, "peer-ca"), "peer-certificate": certificateFile(c, "peer"), "peer-key": certificateFile(c, "peer"), "peer-name": "peers.driftless",
		"access": rulesFile(c),
	})
	return all
}

func certificateFile(c *cluster, name string) string { return filepath.Join(c.Folder, name+".pem") }

func rulesFile(c *cluster) string { return filepath.Join(c.Folder, "access.txt") }

// writeCertificates writes a CA and a certificate for the client port, the same for the peer port, and a file of access
// rules.
func writeCertificates(c *cluster) error {
	for authority, owner := range map[string]string{"ca": "server", "peer-ca": "peer"} {
		signing, err := certificate.NewAuthority(authority)
		if err != nil {
			return err
		}
		own, err := signing.Issue("driftless "+owner, c.Host(4), "peers.driftless")
		if err := errors.Join(err, os.WriteFile(certificateFile(c, authority), signing.PEM(), 0o600), os.WriteFile(certificateFile(c, owner), own, 0o600)); err != nil {
			return err
		}
	}
	return os.WriteFile(rulesFile(c), []byte("shop write shop/\n"), 0o600)
}

// waysToConfigure maps each source of settings to a function that builds the server's
// arguments and environment.
var waysToConfigure = map[string]func(s settings, file string) (arguments, environment []string, err error){
	"flags": func(s settings, _ string) (arguments, _ []string, _ error) {
		for name, value := range s {
			arguments = append(arguments, "--"+name+"="+value)
		}
		return arguments, nil, nil
	},
	"variables": func(s settings, _ string) (_, environment []string, _ error) {
		for name, value := range s {
			environment = append(environment, variableOf(name)+"="+value)
		}
		return nil, environment, nil
	},
	"a file": func(s settings, file string) (arguments, _ []string, _ error) {
		var text strings.Builder
		for name, value := range s {
			if name == "peers" { // In a file, this setting must be written as a YAML mapping.
				value = "\n  " + strings.NewReplacer("=", ": ", ",", "\n  ").Replace(value)
			}
			fmt.Fprintf(&text, "%s: %s\n", name, value)
		}
		return []string{"--config=" + file}, nil, os.WriteFile(file, []byte(text.String()), 0o600)
	},
}

func variableOf(name string) string {
	return "DRIFTLESS_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// configure checks that today's servers accept every setting of the release, whether it is given as a flag, as an
// environment variable or in a configuration file.
func (comp *comparison) configure(ctx context.Context) error {
	comp.logf("settings by flags, by variables and in files")
	example, err := output(ctx, comp.folder, nil, comp.old.program, "config", "example")
	if err != nil {
		return err
	}
	var names []string
	for _, found := range regexp.MustCompile(`(?m)^#?([a-z][a-z-]*):`).FindAllStringSubmatch(example, -1) {
		names = append(names, found[1])
	}
	wayNames := slices.Sorted(maps.Keys(waysToConfigure))
	failures := make([]error, len(wayNames))
	var tasks sync.WaitGroup
	for i, way := range wayNames {
		c, err := newCluster(filepath.Join(comp.folder, "settings", strings.ReplaceAll(way, " ", "-")))
		if err != nil {
			return err
		}
		given := settingsOf(c)
		for _, name := range names {
			if !slices.ContainsFunc(given, func(s settings) bool { return s[name] != "" }) {
				return fmt.Errorf("release %s has a setting %s, and tools/compat/settings.go gives it no value", comp.old.name, name)
			}
		}
		tasks.Go(func() { failures[i] = errors.Join(comp.startWith(ctx, c, given, way), c.Close()) })
	}
	tasks.Wait()
	for i, way := range wayNames {
		comp.recordError(fmt.Sprintf("today's servers take all %d settings by %s", len(names), way), failures[i])
	}
	return comp.misconfigure(ctx, names)
}

// startWith starts one of today's servers for each element of given. The parameter way is a key of [waysToConfigure], and says how
// the settings are passed.
func (comp *comparison) startWith(ctx context.Context, c *cluster, given []settings, way string) error {
	if err := writeCertificates(c); err != nil {
		return err
	}
	for i, s := range given {
		m := c.add()
		arguments, environment, err := waysToConfigure[way](s, m.Directory+".yaml")
		if err != nil {
			return err
		}
		environment = append(environment, "XDG_STATE_HOME="+c.Folder) // A server with join-once records there that it has joined.
		before := c.Logs.Length()
		if i == 2 { // Server 3 replaces server 2, so server 2 must be down.
			if err := c.members[1].Kill(); err != nil {
				return err
			}
		}
		if err := m.launch(ctx, environment, append([]string{comp.new.program, "serve"}, arguments...)...); err != nil {
			return err
		}
		if i == 0 {
			operator := newOperator(comp.old.program, c.Folder)
			if _, err := operator.Run(ctx, "context", "add", "c", c.Address(1, clientPort)); err != nil {
				return err
			}
			if _, err := operator.Run(ctx, "cluster", "bootstrap", m.Argument()); err != nil {
				return verdict.FindingError(err.Error())
			}
		}
		if s["join"] != "" {
			if err := m.Await(ctx, before, "joined"); err != nil {
				return err
			}
		}
	}
	return nil
}

// misconfigure sets each setting's environment variable in turn to "%", which is invalid for many settings, and
// compares the exit codes of 'config check' in both binaries. That detects a variable that today's binary silently
// ignores.
func (comp *comparison) misconfigure(ctx context.Context, names []string) error {
	c, err := newCluster(filepath.Join(comp.folder, "settings", "wrong"))
	if err != nil {
		return err
	}
	if err := writeCertificates(c); err != nil {
		return err
	}
	// Merge the settings of all four servers, so that the settings for TLS and for joining are in effect and get
	// validated.
	all := settings{}
	for _, s := range settingsOf(c) {
		maps.Copy(all, s)
	}
	// Drop the settings that were added after this release.
	maps.DeleteFunc(all, func(name, _ string) bool { return !slices.Contains(names, name) })
	file := filepath.Join(c.Folder, "settings.yaml")
	if _, _, err := waysToConfigure["a file"](all, file); err != nil {
		return err
	}
	check := &user{home: c.Folder, cluster: c}
	var differences []string
	// The first run sets a variable that is no setting, to check that the file is valid by itself.
	for _, name := range append([]string{"nothing"}, names...) {
		var codes [2]int
		for i, r := range []*release{comp.old, comp.new} {
			check.program = r.program
			o, err := check.run(ctx, &command{line: "config check settings.yaml", environment: []string{variableOf(name) + "=%"}})
			if err != nil {
				return err
			}
			codes[i] = o.code
		}
		if name == "nothing" && codes[0] != 0 {
			return fmt.Errorf("release %s takes no file with all settings", comp.old.name)
		}
		if codes[0] != codes[1] {
			differences = append(differences, fmt.Sprintf("%s=%% has the exit code %d, and had %d", variableOf(name), codes[1], codes[0]))
		}
	}
	comp.record("today's servers refuse the same variables", differences)
	return nil
}
