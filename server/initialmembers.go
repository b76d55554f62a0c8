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

// initialMembers holds the addresses that [Server.Locate] was given, and stores them in the file [datadir.Founders].
// The initial members need that file to find each other if they all restart before a leader has replicated their
// addresses.
type initialMembers struct {
	directory *datadir.Directory
	mutex     sync.Mutex
	addresses map[raft.ID]initialMemberAddresses
}

type initialMemberAddresses struct {
	Peers   string `json:"peers"`
	Clients string `json:"clients,omitempty"`
}

// open reads the file, if it exists. A file that can't be read causes only a warning, because the log or the
// configuration may have the addresses too.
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
		c.Logger.Warn("the initial members' addresses can't be read", "file", datadir.Founders, "error", err)
	}
}

// add stores a member's addresses. They are durable when add returns nil.
func (f *initialMembers) add(id raft.ID, a peers.Addresses) error {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	// The change is made in a copy, because an address must not be used unless it was stored.
	all := map[raft.ID]initialMemberAddresses{}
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

// addressesOf returns the addresses of an initial member, which are empty if the file does not list the member.
func (f *initialMembers) addressesOf(id raft.ID) peers.Addresses {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return peers.Addresses{Peer: f.addresses[id].Peers, Client: f.addresses[id].Clients}
}
