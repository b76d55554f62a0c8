package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestStatusSaysWhoseDataDiffers(t *testing.T) {
	member := func(id uint32, differs uint64) *api.Member { return &api.Member{Id: id, Differs: differs} }
	status := clusterStatus{Servers: []serverStatus{
		{ID: 1, members: []*api.Member{member(1, 5), member(2, 7), member(3, 0)}},
		{ID: 2},
		{ID: 3, members: []*api.Member{member(1, 0), member(2, 7), member(3, 0)}},
	}}
	if status.differences() != "" {
		t.Error("before anything is known there is a difference")
	}
	status.noteDifferences()
	if from := status.Servers[1].DiffersFrom; !slices.Equal(from, []uint32{1, 3}) || status.Servers[0].DiffersFrom != nil {
		t.Errorf("server 2 differs from %v, and server 1 from %v", from, status.Servers[0].DiffersFrom)
	}
	if text := status.differences(); !strings.HasPrefix(text, "The data of server 2 differs from that of servers 1, 3.\n") {
		t.Error(text)
	}
}
