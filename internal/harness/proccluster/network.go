package proccluster

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// isolatedVariable is in the environment of a process that [EnterNamespaces] has restarted.
const isolatedVariable = "DRIFTLESS_SOAK_ISOLATED"

// These addresses are reserved for documentation (RFC 5737), and exist only within the network's namespaces.
const (
	networkSubnet = "192.0.2."
	ownHost       = networkSubnet + "254"
	absentGateway = networkSubnet + "253" // No interface has its hardware address, so packets sent to it vanish.
)

var loopbackUp = []string{"link", "set", "lo", "up"}

var errNoNetwork = errors.New("it needs a network namespace, and so Linux, unshare, ip (iproute2), and root or user namespaces")

// A Network is a number of hosts, each a network namespace, that a bridge connects with each other and with this
// process. The kernel can drop their packets, so that a fault is as silent as on a real network.
type Network struct {
	// Hosts has the addresses for one server on each host.
	Hosts []Addresses

	folder  string
	mounted []string       // These files keep the namespaces alive.
	repairs []func() error // Each of these ends a fault.
}

// NewNetwork creates a network of up to 250 hosts, and keeps their namespaces in a folder. It changes nothing unless
// [EnterNamespaces] has given this process an empty network namespace. Loopback addresses work after any error.
func NewNetwork(folder string, hosts int) (*Network, error) {
	interfaces, err := net.Interfaces()
	isUp := func(i net.Interface) bool { return i.Flags&net.FlagUp != 0 }
	if err != nil || os.Getenv(isolatedVariable) == "" || slices.ContainsFunc(interfaces, isUp) {
		return nil, errNoNetwork
	}
	n := &Network{folder: folder}
	err = errors.Join(run("ip", loopbackUp...), ip(nil, "link add name switch up type bridge", "address add "+ownHost+"/24 dev switch"))
	for number := 1; number <= hosts && err == nil; number++ {
		err = n.addHost(number)
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

func (n *Network) addHost(number int) error {
	host := fmt.Sprint(networkSubnet, number)
	at := func(port int) string { return fmt.Sprintf("%s:%d", host, port+number) }
	addresses := Addresses{PeerAddress: at(7000), ClientAddress: at(8000), AdminAddress: at(9000)}
	file := filepath.Join(n.folder, host)
	if err := errors.Join(os.WriteFile(file, nil, 0o600), run("unshare", "--net="+file, "true")); err != nil {
		return err
	}
	n.Hosts, n.mounted = append(n.Hosts, addresses), append(n.mounted, file)
	// The bridge's port for a host is named after the host.
	if err := run("ip", "link", "add", "name", host, "master", "switch", "up", "type", "veth", "peer", "name", "eth0", "netns", file); err != nil {
		return err
	}
	return ip(n.Enter(addresses), "link set lo up", "address add "+host+"/24 dev eth0", "link set eth0 up",
		"neighbour add "+absentGateway+" lladdr 02:00:00:00:00:01 dev eth0", "route add default via "+absentGateway+" table 9")
}

// Enter returns the words that make the command after them run on a host.
func (n *Network) Enter(host Addresses) []string {
	return []string{"nsenter", "--net=" + filepath.Join(n.folder, host.Host())}
}

// Unplug disconnects a host from all others and from this process, until [Network.Repair].
func (n *Network) Unplug(host Addresses) error {
	n.repairs = append(n.repairs, func() error { return ip(nil, "link set dev "+host.Host()+" up") })
	return ip(nil, "link set dev "+host.Host()+" down")
}

// Block drops all packets from a host to another host's peer port, until [Network.Repair]. A server sends messages only
// over connections that it has opened, so the opposite direction keeps working, and so do clients.
func (n *Network) Block(from, to Addresses) error {
	host, port, _ := strings.Cut(to.PeerAddress, ":")
	rule := fmt.Sprintf("to %s ipproto tcp dport %s table 9", host, port)
	n.repairs = append(n.repairs, func() error { return ip(n.Enter(from), "rule delete "+rule) })
	return ip(n.Enter(from), "rule add "+rule)
}

// Repair ends all faults.
func (n *Network) Repair() (err error) {
	for _, repair := range n.repairs {
		err = errors.Join(err, repair())
	}
	n.repairs = nil
	return err
}

// Close releases the hosts' namespaces, and removes their files.
func (n *Network) Close() (err error) {
	for _, file := range n.mounted {
		err = errors.Join(err, unmount(file), os.Remove(file))
	}
	return err
}

// ip runs the program ip once for each line of arguments, after the words that enter a host, if there are any.
func ip(enter []string, lines ...string) error {
	for _, line := range lines {
		words := slices.Concat(enter, []string{"ip"}, strings.Fields(line))
		if err := run(words[0], words[1:]...); err != nil {
			return err
		}
	}
	return nil
}

// run runs a system tool, and returns its output as part of an error.
func run(tool string, arguments ...string) error {
	command := exec.Command(tool, arguments...)
	endWithParent(command)
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("'%s' fails: %w: %s", strings.Join(command.Args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
