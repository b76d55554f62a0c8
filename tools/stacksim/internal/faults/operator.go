package faults

import (
	"time"

	"github.com/driftless-raft/driftless/internal/memcluster"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

var operatorHost = memcluster.Host(200)

func (f *fault) bootstrap() {}

func (f *fault) rejoin(*world.Machine) {}

// replace gives a server an empty disk, and makes it a member again.
func (f *fault) replace(m *world.Machine) {
	m.Wipe()
	f.rejoin(m)
}

func (f *fault) recreate() {
	on := doAll(f.Machines, (*world.Machine).PowerOff)
	for _, m := range f.Machines {
		m.Retire()
	}
	f.Cluster = 0
	time.Sleep(time.Second)
	f.History.NextGeneration(nil)
	on()
	f.employAll()
}
