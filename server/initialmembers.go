package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"sync"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// initialMembers are the contents of [datadir.Founders].
type initialMembers struct {
	directory *datadir.Directory
	mutex     sync.Mutex
	addresses map[raft.ID]initialMemberAddresses
}

type initialMemberAddresses struct {
	Peers   string `json:"peers"`
	Clients string `json:"clients,omitempty"`
}

// open reads the file, if there is one. The server also starts without it.
func (f *initialMembers) open(directory *datadir.Directory, c *Config) {
	f.directory = directory
	text, err := directory.Read(datadir.Founders)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = json.Unmarshal(text, &f.addresses)
	}
	if err != nil {
		c.Logger.Warn("the founders' addresses can't be read", "file", datadir.Founders, "error", err)
	}
}

// add stores addresses. They are durable when it returns.
func (f *initialMembers) add(id raft.ID, a peers.Addresses) error {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	all := map[raft.ID]initialMemberAddresses{} // a copy: an address that is not stored must not be used
	maps.Copy(all, f.addresses)
	all[id] = initialMemberAddresses{a.Peer, a.Client}
	text, err := json.Marshal(all)
	if err == nil {
		err = f.directory.Write(datadir.Founders, text)
	}
	if err != nil {
		return fmt.Errorf("the address of server %d can't be stored: %w", id, err)
	}
	f.addresses = all
	return nil
}

// addressesOf returns the addresses of an initial member, empty if the file has none.
func (f *initialMembers) addressesOf(id raft.ID) peers.Addresses {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return peers.Addresses{Peer: f.addresses[id].Peers, Client: f.addresses[id].Clients}
}
