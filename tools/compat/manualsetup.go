package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// A setup is a new home directory and a set of servers for one command line of the manual, so that the lines can't
// affect each other.
type setup struct {
	user
	certificates map[string][]byte
}

// manualServers is how many servers a setup has, which is the highest server number in [plans].
const manualServers = 5

func newSetup(folder, program string) (*setup, error) {
	c, err := newCluster(folder)
	if err != nil {
		return nil, err
	}
	s := &setup{user{program: program, home: filepath.Join(folder, "home"), cluster: c}, map[string][]byte{}}
	for range manualServers {
		c.add().home = s.home
	}
	// These three links are the only commands in a line's PATH. xdg-open points to true, so that --open starts no
	// browser.
	for name, target := range map[string]string{"xdg-open": "true", "echo": "echo", "sh": "sh"} {
		err = errors.Join(err, linkProgram(target, filepath.Join(folder, name)))
	}
	return s, errors.Join(err, os.Mkdir(s.home, 0o700))
}

// linkProgram looks up a command in PATH, and creates a symbolic link to it at the given path.
func linkProgram(name, path string) error {
	found, err := exec.LookPath(name)
	if err != nil {
		return err
	}
	return os.Symlink(found, path)
}

// tryLine runs a command line in a new setup, and returns an error if the command fails. It appends a description of
// the resulting files, keys and members to the outcome's answers.
func tryLine(ctx context.Context, folder, program, line string, p *plan, files *manualFiles) (_ *outcome, err error) {
	s, err := newSetup(folder, program)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.cluster.Close()) }()
	if line, err = relocate(strings.TrimSpace(line+" "+withPort(p.flags)), s.cluster.Subnet, s.home); err != nil {
		return nil, err
	}
	if err := errors.Join(files.provide(s, line), s.prepare(ctx, p)); err != nil {
		return nil, err
	}
	o, err := s.runLine(ctx, line, p, files.backup)
	if err != nil {
		return nil, err
	}
	if interrupted := p.lines > 0 && (o.code == -1 || o.code == 130); o.code != 0 && !interrupted {
		return nil, fmt.Errorf("the exit code is %d%s", o.code, excerpt(o))
	}
	left, err := s.leftBehind(ctx, len(p.members)+len(p.empty) > 0)
	o.answers = append(o.answers, left)
	return o, err
}

// withPort replaces {port} with a random port. 'driftless up' needs that because it can't be given its own loopback
// subnet.
func withPort(flags string) string {
	return strings.ReplaceAll(flags, "{port}", fmt.Sprint(20_000+rand.IntN(10_000)))
}

// mustRun runs commands of driftless, and returns an error for the first command that fails.
func (s *setup) mustRun(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		o, err := s.run(ctx, &command{line: line})
		if err != nil {
			return err
		}
		if o.code != 0 {
			return fmt.Errorf("%s has the exit code %d%s", o.name, o.code, excerpt(o))
		}
	}
	return nil
}

// prepare starts the servers and runs the commands that a plan asks for.
func (s *setup) prepare(ctx context.Context, p *plan) error {
	if p.up {
		return s.startUp(ctx)
	}
	var lines []string
	if len(p.members) > 0 {
		if err := s.bootstrap(ctx, p); err != nil {
			return err
		}
	} else if len(p.empty) > 0 {
		lines = append(lines, "context add own {1}")
	}
	for _, number := range p.empty {
		if err := s.cluster.members[number-1].start(ctx, s.program); err != nil {
			return err
		}
	}
	if p.before != "" {
		lines = append(lines, strings.Split(p.before, "; ")...)
	}
	return s.mustRun(ctx, lines...)
}

// bootstrap starts a plan's cluster, and writes the keys name and nation for the manual's examples to read. If the plan
// has a lost member, bootstrap also kills that member and deletes its data.
func (s *setup) bootstrap(ctx context.Context, p *plan) error {
	var clientFlags, serverFlags, addresses, members string
	if p.secure {
		clientFlags = " --ca ca.pem --certificate server.pem"
		serverFlags = clientFlags + " --peer-ca peer-ca.pem --peer-certificate peer.pem"
	}
	if err := s.writeCertificates(s.home, serverFlags); err != nil {
		return err
	}
	for _, number := range p.members {
		m := s.cluster.members[number-1]
		m.settings = strings.Fields(serverFlags)
		if err := m.start(ctx, s.program); err != nil {
			return err
		}
		addresses += fmt.Sprintf(" {%d}", number)
		members += fmt.Sprintf(" %d={%[1]d}", number)
	}
	err := s.mustRun(ctx, "context add own"+addresses+clientFlags, "cluster bootstrap"+members, "kv put name Joan")
	if err == nil && p.lost != 0 {
		lost := s.cluster.members[p.lost-1]
		err = errors.Join(s.mustRun(ctx, "cluster transfer 1"), lost.Wipe())
	}
	if err == nil {
		err = s.mustRun(ctx, "kv put nation none")
	}
	if err != nil || p.secure {
		return err
	}
	// Wait until all members have caught up, because some lines read from one particular server.
	s.members = slices.DeleteFunc(slices.Clone(p.members), func(number int) bool { return number == p.lost })
	return s.awaitLeader(ctx)
}

func (s *setup) startUp(ctx context.Context) error {
	up := newOperator(s.program, s.home).Command(ctx, "up", "--nodes=1", withPort("--port={port}"))
	if err := s.cluster.add().Launch(up); err != nil {
		return err
	}
	return proccluster.Until(ctx, "'driftless up' does not start", func(ctx context.Context) bool {
		return s.mustRun(ctx, "kv list") == nil
	})
}

// printsData matches the commands whose text output is parsed by scripts. The text of other commands is meant for
// people, so it may change between releases.
var printsData = regexp.MustCompile(`^kv (get|list|watch|export)`)

func (s *setup) runLine(ctx context.Context, line string, p *plan, backup []byte) (*outcome, error) {
	program, arguments, _ := strings.Cut(line, " ")
	c := &command{line: arguments, lines: p.lines, environment: []string{"PATH=" + s.cluster.Folder}}
	switch {
	case strings.HasSuffix(line, "--help"):
	case program == "curl":
		return s.curl(ctx, c)
	case strings.HasPrefix(arguments, "serve "):
		return &outcome{}, s.serve(ctx, arguments)
	case strings.HasPrefix(arguments, "cluster restore - "):
		c.input = string(backup)
	default:
		c.text = printsData.MatchString(arguments)
		c.loose = strings.Contains(arguments, "--json")
	}
	return s.run(ctx, c)
}

func (s *setup) curl(ctx context.Context, c *command) (*outcome, error) {
	u := s.user
	u.program = "curl"
	c.line = "--disable --noproxy * --silent --show-error --fail " + c.line
	c.text = true
	o, err := u.run(ctx, c)
	if err != nil {
		return nil, err
	}
	// A body that is not JSON is meant for people, and is not compared.
	o.answers, _ = decode([]byte(o.text))
	o.text = ""
	// Keep only the first value, because a watch may print any number of further events before Ctrl-C arrives.
	o.answers = o.answers[:min(1, len(o.answers))]
	return o, nil
}

// serve starts a server and waits until it is serving. With --join, serve also waits until the server has joined its
// cluster.
func (s *setup) serve(ctx context.Context, arguments string) error {
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	m := s.cluster.add()
	m.home = s.home
	environment := []string{"DRIFTLESS_LOG_FORMAT=json"}
	if !strings.Contains(arguments, "--config") { // Avoid the default addresses, which may be in use.
		environment = append(environment,
			"DRIFTLESS_ADDRESS="+s.cluster.Address(1, clientPort),
			"DRIFTLESS_PEER_ADDRESS="+s.cluster.Address(1, peerPort))
	}
	err := m.launch(ctx, environment, append([]string{s.program}, strings.Fields(arguments)...)...)
	if err == nil && strings.Contains(arguments, "--join") {
		err = m.Await(ctx, 0, "joined")
	}
	return err
}

// leftBehind describes the files in the home directory and, if there is a cluster, its keys and members.
func (s *setup) leftBehind(ctx context.Context, hasCluster bool) (map[string]any, error) {
	left := map[string]any{}
	files, err := os.ReadDir(s.home)
	for _, file := range files {
		left["the file "+file.Name()] = true
	}
	if err != nil || !hasCluster {
		return left, err
	}
	keys, err := s.run(ctx, &command{line: "kv list", text: true})
	if err != nil {
		return nil, err
	}
	status, err := s.run(ctx, &command{line: "cluster status --json"})
	if err != nil {
		return nil, err
	}
	if keys.code != 0 || len(status.answers) != 1 {
		return nil, fmt.Errorf("afterwards the cluster does not answer: %s %s", keys.stderr, status.stderr)
	}
	var members []string
	for _, server := range (object{"status": status.answers[0]}).list("status", "servers") {
		members = append(members, server.text("id")+" "+server.text("part"))
	}
	slices.Sort(members)
	left["the list of keys"] = strconv.Quote(keys.text)
	left["the list of members"] = strings.Join(members, ", ")
	return left, nil
}
