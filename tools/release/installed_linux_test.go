//go:build slow

package main

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

func init() { asAnImage = worksAsAnImage }

// worksAsAnImage does what a container does with the image: its files are all there is, and its user and
// entrypoint run the program.
func worksAsAnImage(t *testing.T, dist string) {
	if os.Getuid() != 0 {
		if os.Getenv("CI") == "true" {
			t.Fatal("only root can have a program see nothing but its image: run the tests as root")
		}
		t.Skip("only root can have a program see nothing but its image: run the tests as root")
	}
	c, layer := imageIn(t, read(t, only(t, dist, "*-image.tar")))
	root := t.TempDir()
	if err := os.Chmod(root, 0o755); err != nil { //nolint:gosec // another user has to see it
		t.Fatal(err)
	}
	unpacking := exec.Command("tar", "-x", "--same-owner", "--same-permissions", "--directory", root)
	unpacking.Stdin = bytes.NewReader(layer)
	if said, err := unpacking.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	own := &machine{T: t, program: c.Run.Entrypoint[0], home: c.Run.Directory, confine: func(command *exec.Cmd) {
		command.Env = append(command.Env, c.Run.Variables...)
		command.SysProcAttr = &syscall.SysProcAttr{Chroot: root, Credential: &syscall.Credential{Uid: imageUID, Gid: imageUID}}
	}}
	if said := own.run(strings.Join(c.Run.Command, " ")); !strings.Contains(said, "serve") {
		t.Errorf("without a command it says\n%s", said)
	}
	if said := own.run("version"); !strings.HasPrefix(said, "driftless "+c.Run.Labels["org.opencontainers.image.version"]+"\n") {
		t.Errorf("the label is %q, and the program says\n%s", c.Run.Labels["org.opencontainers.image.version"], said)
	}
	address := own.start("serve --directory /data/1 --address 127.0.0.1:0 --peer-address 127.0.0.1:0", `clients=(\S+)`)
	own.run("context add here " + address)
	own.run("cluster bootstrap 1=" + address + " --timeout 1m")
	piped := own.command("kv import --timeout 1m")
	piped.Stdin = strings.NewReader(`{"key":"hello","value":"world"}`)
	if said, err := piped.CombinedOutput(); err != nil {
		t.Fatalf("kv import from a pipe: %v\n%s", err, said)
	}
	if got := own.run("kv get hello --timeout 1m"); strings.TrimSpace(got) != "world" {
		t.Errorf("kv get hello: %q", got)
	}
}
