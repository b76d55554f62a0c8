package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// initialMembersFile holds the addresses of the other initial members. The first leader writes the addresses into the log, and
// from then on the log counts. Servers that all restart before need the file to find each other.
const initialMembersFile = "founders.json"

// initialMembers are the contents of the file.
type initialMembers struct {
	directory *osfile.Directory
	mutex     sync.Mutex
	addresses map[raft.ID]initialMemberAddresses
}

type initialMemberAddresses struct {
	Peers   string `json:"peers"`
	Clients string `json:"clients,omitempty"`
}

// open reads the file, if there is one. The server also starts without it.
func (f *initialMembers) open(directory *osfile.Directory, c *Config) {
	f.directory = directory
	text, err := os.ReadFile(filepath.Join(c.Directory, initialMembersFile))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = json.Unmarshal(text, &f.addresses)
	}
	if err != nil {
		c.Logger.Warn("the founders' addresses can't be read", "file", initialMembersFile, "error", err)
	}
}

// add stores addresses. They are durable when it returns.
func (f *initialMembers) add(id raft.ID, a addresses) error {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	all := map[raft.ID]initialMemberAddresses{} // a copy: an address that is not stored must not be used
	maps.Copy(all, f.addresses)
	all[id] = initialMemberAddresses{a.peer, a.client}
	text, err := json.Marshal(all)
	if err == nil {
		err = f.directory.WriteFile(initialMembersFile, text)
	}
	if err != nil {
		return fmt.Errorf("the address of server %d can't be stored: %w", id, err)
	}
	f.addresses = all
	return nil
}

// addressesOf returns the addresses of an initial member, empty if the file has none.
func (f *initialMembers) addressesOf(id raft.ID) addresses {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return addresses{f.addresses[id].Peers, f.addresses[id].Clients}
}
