//go:build unix

package server

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/rpc"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
)

// A server can run in a process of its own: this program, started again. Scenarios control it by net/rpc over its
// standard input and output.

const (
	processVariable = "DRIFTLESS_TEST_PROCESS"
	standardInput   = processVariable + "=standard" // requests come from standard input
)

func TestMain(m *testing.M) {
	switch from := os.Getenv(processVariable); from {
	case "":
		os.Exit(m.Run())
	case "standard":
		service := rpc.NewServer()
		if err := service.RegisterName("Process", new(Process)); err != nil {
			panic(err)
		}
		service.ServeConn(&duplex{os.Stdin, os.Stdout}) // until the parent process has ended
	default:
		panic(serveProcesses(from))
	}
}

// serveProcesses is the program of the contract's pods. It starts a process for each connection, and answers Kubernetes'
// probes.
func serveProcesses(address string) error {
	go func() {
		panic(http.ListenAndServe(":7500", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	}()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	for {
		connection, err := listener.Accept()
		if err != nil {
			return err
		}
		file, err := connection.(*net.TCPConn).File()
		if err != nil {
			return err
		}
		process := exec.Command(os.Args[0])
		process.Env = append(os.Environ(), standardInput)
		process.Stdin, process.Stdout, process.Stderr = file, file, os.Stderr
		if err := errors.Join(process.Start(), file.Close(), connection.Close()); err != nil {
			return err
		}
		go func() { _ = process.Wait() }() // it is killed
	}
}

// A duplex joins two files into a connection.
type duplex struct {
	io.ReadCloser
	out io.WriteCloser
}

func (d *duplex) Write(p []byte) (int, error) { return d.out.Write(p) }
func (d *duplex) Close() error                { return errors.Join(d.ReadCloser.Close(), d.out.Close()) }

// A Process is what net/rpc serves.
type Process struct{ server *runningServer }

// A StartRequest says which server to start.
type StartRequest struct {
	Directory string
	Address   string // where it listens
	Peers     map[raft.ID]string
	Earlier   bool
	Slow      bool // The server runs a delayingMachine.
	Timeout   time.Duration
	Self      contract.Member
	Founders  []contract.Member
}

// Start starts the server and returns its address.
func (p *Process) Start(o *StartRequest, address *string) error {
	config := &Config{ElectionTimeout: o.Timeout, Address: o.Address, Peers: o.Peers, Advertise: o.Peers[raft.ID(o.Self.Server)]}
	config.Plaintext = true // A pod listens on all interfaces of its own network namespace.
	machine := new(delayingMachine)
	if o.Slow {
		config.Tracer = machine
	}
	var err error
	if p.server, err = startServer(o.Directory, o.Earlier, config, nil); err == nil && o.Slow {
		err = machine.wrap(p.server)
	}
	if err != nil {
		return err
	}
	*address = p.server.server.Address()
	return p.server.identify(o.Self, o.Founders)
}

// Status returns the server's status.
func (p *Process) Status(_ struct{}, status *contract.Status) error {
	var err error
	*status, err = p.server.status()
	return err
}

// Applied returns what the server's machine has applied.
func (p *Process) Applied(after uint64, list *[]contract.Applied) error {
	var err error
	*list, err = p.server.appliedAfter(after)
	return err
}

// Ask carries out a request.
func (p *Process) Ask(r *contract.Request, reply *contract.Reply) error {
	*reply = contractReply(p.server.execute(r))
	return nil
}

// Hold blocks writes to the disk, or ends that.
func (p *Process) Hold(held bool, _ *struct{}) error {
	if held {
		p.server.disk.hold()
	} else {
		p.server.disk.release()
	}
	return nil
}

// ReplayAndRemove replays the recordings of a server that has ended, and deletes its files.
func (p *Process) ReplayAndRemove(directory string, _ *struct{}) error {
	return errors.Join(realFiles.replay(directory), os.RemoveAll(directory))
}
