//go:build slow

package main

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// waitTimeout bounds every wait, allowing for a busy machine.
const waitTimeout = 2 * time.Minute

// A machine is one on which a release is installed, and nothing of the repository.
type machine struct {
	*testing.T
	program string
	home    string
	confine func(*exec.Cmd) // to the image, if it is one
}

func (m *machine) command(line string) *exec.Cmd {
	c := exec.CommandContext(m.Context(), m.program, strings.Fields(line)...)
	c.Dir, c.Env = m.home, []string{"PATH=", "HOME=" + m.home, "XDG_STATE_HOME=" + m.home}
	if m.confine != nil {
		m.confine(c)
	}
	return c
}

// run runs a command that has to succeed, and returns what it prints.
func (m *machine) run(line string) string {
	m.Helper()
	said, err := m.command(line).CombinedOutput()
	if err != nil {
		m.Fatalf("driftless %s: %v\n%s", line, err, said)
	}
	return string(said)
}

// start runs a command until the test ends, and returns what a line of its output has for a pattern.
func (m *machine) start(line, pattern string) string {
	m.Helper()
	c := m.command(line)
	out, in, err := os.Pipe()
	if err != nil {
		m.Fatal(err)
	}
	c.Stdout, c.Stderr = in, in
	if err := c.Start(); err != nil {
		m.Fatal(err)
	}
	_ = in.Close()
	late := time.AfterFunc(waitTimeout, func() { _ = c.Process.Kill() })
	m.Cleanup(func() {
		late.Stop()
		_ = c.Process.Signal(os.Interrupt)
		_ = c.Wait() // what it was asked for has been seen
		_ = out.Close()
	})
	var said strings.Builder
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if found := regexp.MustCompile(pattern).FindStringSubmatch(lines.Text()); found != nil {
			return found[1]
		}
		said.WriteString(lines.Text() + "\n")
	}
	m.Fatalf("driftless %s ended, or took longer than %v, without %q:\n%s", line, waitTimeout, pattern, said.String())
	return ""
}

func worksUnpacked(t *testing.T, dist string, p platform) {
	archive, folder := only(t, dist, "*.tar.gz"), t.TempDir()
	mustRun(t, folder, "tar", "-xzf", archive)
	name := strings.TrimSuffix(filepath.Base(archive), ".tar.gz")
	m := &machine{T: t, program: filepath.Join(folder, name, "driftless"), home: t.TempDir()}

	said := m.run("version")
	if version := strings.TrimSuffix(strings.TrimPrefix(name, "driftless-"), "-"+p.String()); !strings.HasPrefix(said, "driftless "+version+"\n") {
		t.Errorf("%s holds a program that says\n%s", name, said)
	}
	if commit := strings.TrimSpace(mustRun(t, ".", "git", "rev-parse", "HEAD")); !strings.Contains(said, "commit "+commit) {
		t.Errorf("the commit is %s, and the program says\n%s", commit, said)
	}
	for line, want := range map[string]string{
		"sim --seeds 1-5":                "5 seeds",
		"explain --seed 7 -o seven.html": "seven.html",
		"explore --nodes 2":              "states",
		"completion bash":                "complete",
		"playground --out played":        "played",
	} {
		if said := m.run(line); !strings.Contains(said, want) {
			t.Errorf("driftless %s says nothing of %q:\n%s", line, want, said)
		}
	}
	if simulator := read(t, filepath.Join(m.home, "played", "playground.wasm.gz")); len(simulator) > 1_600_000 {
		t.Errorf("the playground's simulator has %d bytes", len(simulator))
	}
	m.storesAKey()
}

// storesAKey does what the README tells a new user to do.
func (m *machine) storesAKey() {
	m.Helper()
	m.start("up --json", `"leader":(\d)`)
	m.run("kv put hello world --timeout 1m")
	if got := m.run("kv get hello --timeout 1m"); strings.TrimSpace(got) != "world" {
		m.Errorf("kv get hello: got %q, want %q", got, "world")
	}
	m.run("cluster status")
}
