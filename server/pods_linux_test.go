package server

import (
	"errors"
	"fmt"
	"net"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
)

// A podRunner starts servers in the pods of the Helm chart.
type podRunner struct {
	pods *pods
	unit time.Duration // a contract's span
}

// Name implements [contract.Runner].
func (podRunner) Name() string { return "server, Kubernetes" }

// Version implements [contract.Runner].
func (podRunner) Version() string { return "core " + raft.Fingerprint }

// Lacks implements [contract.Runner].
func (podRunner) Lacks(contract.Capability) string { return "" }

// Start implements [contract.Runner].
func (r podRunner) Start(setup contract.Setup) (contract.Cluster, error) {
	return startProcesses(r.pods, r.unit, setup)
}

// pods are hosts. Their containers run this program, which starts a process for each connection.
type pods struct {
	*network // between them while a scenario disturbs messages
	all      []*pod
}

// A pod is one of a StatefulSet, and has a volume.
type pod struct {
	number           int
	name             string
	address          string
	listener         net.Listener // of the network that disturbs messages
	containerProcess int          // ID of its container's first process on this machine
	process          int          // ID of its server's process on this machine; 0: it is down
	hasData          bool         // its volume has a server's files
}

const (
	peersPort    = "7300"
	requestPort  = "7400"
	podDirectory = "/data/contract"
)

// newPods uses the pods that deploy/test/contract has installed.
func newPods(t *testing.T, count int, unit time.Duration) *pods {
	p := &pods{network: &network{unit: unit, cut: map[[2]int]bool{}}}
	for number := 1; number <= count; number++ {
		door, err := net.Listen("tcp", "10.1.0.254:0") // this side of the nodes' network
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = door.Close() })
		one := &pod{number: number, name: fmt.Sprintf("driftless-%d", number), listener: door}
		p.all = append(p.all, one)
		if err := one.waitUntilReady(); err != nil {
			t.Fatal(err)
		}
		go p.acceptAndProxy(door, number, func() string { return p.address(number) })
	}
	return p
}

func (p *pods) at(server int) *pod { return p.all[server-1] }

func (p *pods) address(server int) string {
	return p.at(server).name + ".driftless-peers.default.svc.cluster.local:" + peersPort
}

// waitUntilReady waits for a new pod.
func (p *pod) waitUntilReady() error {
	for _, condition := range []string{"create", "condition=Ready"} {
		if _, err := kubectl("wait", "--for="+condition, "pod/"+p.name, "--timeout=1m"); err != nil {
			return err
		}
	}
	var err error
	if p.address, err = kubectl("get", "pod", p.name, "--output=jsonpath={.status.podIP}"); err != nil {
		return err
	}
	if p.containerProcess, err = findProcess("POD=" + p.name); err != nil {
		return err
	}
	return p.execute("*filter\n--append INPUT --protocol tcp --dport "+peersPort+" --match recent --name cut --rcheck --jump DROP\nCOMMIT\n", "iptables-restore")
}

// findProcess returns the ID of a process on this machine that has the given environment variables.
func findProcess(variables ...string) (int, error) {
	all, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, name := range all {
		environment, _ := os.ReadFile(name) // it may have ended
		given := strings.Split(string(environment), "\x00")
		if !slices.ContainsFunc(variables, func(v string) bool { return !slices.Contains(given, v) }) {
			return strconv.Atoi(strings.Split(name, "/")[2])
		}
	}
	return 0, fmt.Errorf("no process has %v", variables)
}

// startProcess starts a process in the pod, and calls a method of Process in it.
func (p *pod) startProcess(what string, argument any) (*rpc.Client, error) {
	connection, err := net.DialTimeout("tcp", p.address+":"+requestPort, time.Second)
	if err != nil {
		return nil, err
	}
	process := rpc.NewClient(connection)
	if err := process.Call("Process."+what, argument, nil); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", p.name, err), process.Close())
	}
	return process, nil
}

func (p *pods) startProcess(server int, request *StartRequest) (*rpc.Client, error) {
	one := p.at(server)
	request.Directory, request.Address, one.hasData = podDirectory, ":"+peersPort, true
	process, err := one.startProcess("Start", request)
	if err != nil {
		return nil, err
	}
	one.process, err = findProcess("POD="+one.name, standardInput)
	return process, err
}

func (p *pods) signal(server int, what syscall.Signal) error {
	return syscall.Kill(p.at(server).process, what)
}

func (p *pods) kill(server int) error {
	err := p.signal(server, syscall.SIGKILL)
	for err == nil && p.signal(server, 0) == nil { // its port is not free yet
		time.Sleep(time.Millisecond)
	}
	p.at(server).process = 0
	return err
}

// wipe deletes a pod and its volume. Kubernetes creates new ones.
func (p *pods) wipe(server int) error {
	one := p.at(server)
	err := one.replayAndRemove()
	_, unclaimed := kubectl("delete", "pvc", "data-"+one.name, "--wait=false")
	_, deleted := kubectl("delete", "pod", one.name, "--grace-period=1")
	if err := errors.Join(err, unclaimed, deleted); err != nil {
		return err
	}
	err = errors.Join(one.waitUntilReady(), p.routeThroughProxy())
	for link := range p.cut {
		err = errors.Join(err, p.setDropped("+", link[0], link[1]))
	}
	return err
}

// replayAndRemove ends a scenario for a pod whose server is down.
func (p *pod) replayAndRemove() error {
	process, err := p.startProcess("ReplayAndRemove", podDirectory)
	if err != nil {
		return err
	}
	p.hasData = false
	return process.Close()
}

// Cut implements [contract.Cluster].
func (p *pods) Cut(from, to int) error {
	return errors.Join(p.network.Cut(from, to), p.setDropped("+", from, to))
}

// Heal implements [contract.Cluster].
func (p *pods) Heal(from, to int) error {
	if !p.cut[[2]int{from, to}] {
		return nil
	}
	// Connections are closed first, or TCP could deliver what was dropped.
	return errors.Join(p.network.Heal(from, to), p.at(from).closeConnections("and", "dst", p.at(to).address), p.setDropped("-", from, to))
}

// setDropped adds a server to those whose packets another server's host drops, or removes it.
func (p *pods) setDropped(what string, from, to int) error {
	list := fmt.Sprintf("/proc/%d/net/xt_recent/cut", p.at(to).containerProcess)
	return os.WriteFile(list, []byte(what+p.at(from).address), 0)
}

// closeConnections resets connections to peers, with all data that TCP would still send.
func (p *pod) closeConnections(which ...string) error {
	return p.execute("", "ss", append([]string{"--kill", "--tcp", "--all", "dport", "=", ":" + peersPort}, which...)...)
}

// Disturb implements [contract.Cluster].
func (p *pods) Disturb(d contract.Disturbance) error {
	was := p.disturbance
	if err := p.network.Disturb(d); err != nil || (d == contract.Disturbance{}) == (was == contract.Disturbance{}) {
		return err
	}
	err := p.routeThroughProxy()
	for _, one := range p.all {
		err = errors.Join(err, one.closeConnections())
	}
	return err
}

// routeThroughProxy passes connections between servers through this process while messages are disturbed. Dropping
// packets would not do, since TCP sends them again.
func (p *pods) routeThroughProxy() error {
	rules := "*nat\n"
	for _, one := range p.all {
		if p.disturbance != (contract.Disturbance{}) {
			rules += fmt.Sprintf("--append OUTPUT --destination %s --protocol tcp --dport %s --jump DNAT --to-destination %v\n", one.address, peersPort, one.listener.Addr())
		}
	}
	var err error
	for _, one := range p.all {
		err = errors.Join(err, one.execute(rules+"COMMIT\n", "iptables-restore"))
	}
	return err
}

// execute runs a command in the pod's network.
func (p *pod) execute(in, name string, arguments ...string) error {
	command := exec.Command("nsenter", append([]string{fmt.Sprintf("--target=%d", p.containerProcess), "--net", name}, arguments...)...)
	command.Stdin = strings.NewReader(in)
	_, err := run(command)
	return err
}

func kubectl(arguments ...string) (string, error) { return run(exec.Command("kubectl", arguments...)) }

func run(command *exec.Cmd) (string, error) {
	said, err := command.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%v: %w: %s", command, err, said)
	}
	return string(said), nil
}

// Close implements [contract.Cluster].
func (p *pods) Close() error {
	err := p.Disturb(contract.Disturbance{})
	for link := range p.cut {
		err = errors.Join(err, p.Heal(link[0], link[1]))
	}
	for _, one := range p.all {
		if one.process != 0 {
			err = errors.Join(err, p.kill(one.number))
		}
	}
	for _, one := range p.all {
		if one.hasData {
			err = errors.Join(err, one.replayAndRemove())
		}
	}
	return err
}

// podScenarios cover everything that a scenario can do to pods. The others differ only in what they ask of servers.
var podScenarios = []string{
	"elects another leader when the first is cut off",
	"a paused leader is replaced and comes back as a follower",
	"late and doubled messages undo nothing",
	"everything survives when all crash",
	"three of five disks lose their unsynced tail",
	"a lagging server catches up by snapshot",
	"a wiped server is admitted again",
	"no stale read from an isolated leader",
	"exactly once across leader change",
	"reliable churn: servers come and go while clients write",
	"mixed versions",
}

func TestTheContractHoldsForServersInPods(t *testing.T) {
	if os.Getenv("CLUSTER") == "" {
		t.Skip("needs a Kubernetes whose pods run this program: deploy/test/contract")
	}
	const unit = 10 * time.Millisecond
	runScenarios(t, podRunner{newPods(t, 7, unit), unit}, podScenarios, "kubernetes")
}
