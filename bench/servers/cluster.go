package servers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// timeout is how long anything may take on a busy machine.
const timeout = 30 * time.Second

// nodes is how many a cluster has.
const nodes = 3

// quietVariable is set in the environment of a node that is not to log.
const quietVariable = "DRIFTLESS_BENCH_QUIET"

// Node runs a process that [Run] has started: one node of one system, until its
// standard input ends or it gets SIGTERM.
func Node(args []string) error {
	if len(args) != 8 {
		return errors.New("bench node is for the other commands to call")
	}
	number, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	election, err := time.ParseDuration(args[6])
	if err != nil {
		return err
	}
	s := &nodeConfig{
		number: number, directory: args[2], election: election,
		peers: strings.Split(args[3], ","), clients: strings.Split(args[4], ","), admins: strings.Split(args[5], ","),
	}
	s.answer = s.answerAny
	stopProfile, err := profile(args[7])
	if err != nil {
		return err
	}
	defer stopProfile()
	forFleets := []system{driftlessForFleet().system, etcdForFleet().system}
	for _, known := range slices.Concat(systems(), inProcess(), onBolt(), withAccessRules(), forFleets) {
		if known.name != args[0] {
			continue
		}
		s.journal = known.journal
		stop, err := known.serve(s)
		if err != nil {
			return err
		}
		return s.replyUntilStopped(sync.OnceValue(stop))
	}
	return fmt.Errorf("there is no system %q", args[0])
}

// replyUntilStopped answers questions, and stops the node in good order after the last one or on SIGTERM.
func (s *nodeConfig) replyUntilStopped(stop func() error) error {
	terminated, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	// Reading the standard input can't be interrupted, so this function has to end the process.
	defer context.AfterFunc(terminated, func() {
		if s.handOver != nil {
			s.handOver()
		}
		if err := stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	})()
	return errors.Join(reply(os.Stdin, os.Stdout, s.answer), stop())
}

// profile writes down what the processor does from now until it is stopped, unless the
// file has no name.
func profile(name string) (stop func(), err error) {
	if name == "" {
		return func() {}, nil
	}
	file, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return func() {
		pprof.StopCPUProfile()
		_ = file.Close()
	}, nil
}

// A cluster is the nodes of one system.
type cluster struct {
	system
	peers     []string
	clients   []string
	admins    []string
	processes []*process
}

// A clusterConfig says where and how the nodes of a cluster run.
type clusterConfig struct {
	folder   string // for folders of their own
	nodes    int
	proxied  bool                        // the caller runs shapedLinks
	quiet    bool                        // peers will be lost, which is not worth logging
	election time.Duration               // the election timeout; 0: the default of each system
	profile  func(process string) string // the file for a profile of its processor, or empty
}

// start starts the nodes of a system.
func start(s *system, at *clusterConfig) (*cluster, error) {
	addresses, err := freeAddresses(3 * at.nodes) // Separate calls could return the same address twice.
	if err != nil {
		return nil, err
	}
	peers, clients, admins := addresses[:at.nodes], addresses[at.nodes:2*at.nodes], addresses[2*at.nodes:]
	program := os.Args[0]
	if s.build != nil {
		if program, err = s.build(at.folder); err != nil {
			return nil, err
		}
	}
	c := &cluster{system: *s, peers: peers, clients: clients, admins: admins}
	if s.prepare != nil {
		if err := s.prepare(c, at.folder); err != nil {
			return nil, err
		}
	}
	name := strings.NewReplacer("/", "-", ", ", "-", " ", "-").Replace(s.name)
	for number := 1; number <= at.nodes; number++ {
		directory, profile := filepath.Join(at.folder, fmt.Sprint(name, "-", number)), ""
		if at.profile != nil {
			profile = at.profile(filepath.Base(directory))
		}
		p := &process{program: program, arguments: []string{
			"node", s.name, fmt.Sprint(number), directory,
			strings.Join(peers, ","), strings.Join(clients, ","), strings.Join(admins, ","), at.election.String(), profile,
		}}
		if at.proxied {
			p.variables = []string{proxiedVariable + "=1"}
		}
		if at.quiet {
			p.variables = append(p.variables, quietVariable+"=1")
		}
		err := os.MkdirAll(directory, 0o750)
		if err == nil {
			err = p.start()
		}
		if err != nil {
			return nil, errors.Join(err, c.stop())
		}
		c.processes = append(c.processes, p)
	}
	return c, nil
}

// freeAddresses are unused addresses. Their ports are lower than those
// which the system gives to connections: one of these could take it before the node does.
func freeAddresses(count int) ([]string, error) {
	var addresses []string
	for tries := 100; len(addresses) < count; tries-- {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 10_000+rand.N(20_000)))
		switch {
		case err == nil:
			defer listener.Close() //nolint:errcheck // only then, so that no two are the same
			addresses = append(addresses, listener.Addr().String())
		case tries == 0:
			return nil, err
		}
	}
	return addresses, nil
}

// stop ends the nodes.
func (c *cluster) stop() error {
	failures := make([]error, len(c.processes))
	var tasks sync.WaitGroup
	for i, p := range c.processes {
		tasks.Go(func() { failures[i] = p.stop() })
	}
	tasks.Wait()
	return errors.Join(failures...)
}

// processorTime is what the nodes have used so far.
func (c *cluster) processorTime() (time.Duration, error) {
	total := time.Duration(0)
	for _, p := range c.processes {
		used, err := p.processorTime()
		if err != nil {
			return 0, err
		}
		total += used
	}
	return total, nil
}
