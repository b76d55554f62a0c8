package network

import "github.com/driftless-raft/driftless/raft"

// A Flapping makes a link go down and up at regular intervals.
type Flapping struct {
	Until  uint64
	Period uint64 // how long the link stays down, and how long it stays up
}

// Down reports whether a flapping link is down.
func (f *Flapping) Down(now uint64) bool {
	return now < f.Until && ((f.Until-now)/f.Period)%2 == 0
}

// A Filter drops or holds back the messages of some kinds between some servers, until the time Until.
type Filter struct {
	Kinds uint32 // a bit for each affected raft.MessageKind
	From  uint32 // a bit for each affected sender, by the server's index
	To    uint32 // a bit for each affected receiver, by the server's index
	Until uint64
	Hold  bool // holds the messages back instead of dropping them
}

// Matches reports whether the filter applies to a message.
func (f *Filter) Matches(kind raft.MessageKind, from, to uint8, now uint64) bool {
	return now < f.Until && f.Kinds>>kind&1 != 0 && f.From>>from&1 != 0 && f.To>>to&1 != 0
}
