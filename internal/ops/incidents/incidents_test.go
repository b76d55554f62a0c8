package incidents

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
)

// A scene is the summaries of three voters and up to two learners, whose clocks all began at the same moment. Times are in seconds.
type scene struct {
	summaries []*recording.Summary
	runs      [6]uint32
	numbers   [6]int
}

const sceneStart = 1_800_000_000_000

// saw adds a period. A leader's ID is also its term.
func (s *scene) saw(server, leader uint32, from, to int64, signs ...recording.Sign) *recording.Summary {
	one := &recording.Summary{
		Server: server, Run: 10*s.runs[server] + server, Number: s.numbers[server], From: from * second, To: to * second,
		Zero: sceneStart, Voters: []uint32{1, 2, 3}, Term: uint64(leader), Leader: leader, Ahead: new(int64), Signs: signs,
		ElectionTimeout: 500,
	}
	s.summaries = append(s.summaries, one)
	s.numbers[server]++
	return one
}

func (s *scene) starts(server uint32) { s.runs[server], s.numbers[server] = s.runs[server]+1, 0 }

func sign(kind recording.Kind, peer uint32, from, to int64) recording.Sign {
	return recording.Sign{Kind: kind, Peer: peer, From: from * second, To: to * second, Worst: second}
}

// failover has servers 2 and 3 lose leader 1 at second 10, and hear it again at second 20.
func (s *scene) failover(more ...recording.Sign) {
	s.saw(2, 1, 0, 11, sign(recording.Silent, 1, 10, 11))
	s.saw(3, 1, 0, 11, sign(recording.Silent, 1, 10, 11))
	s.saw(2, 2, 11, 30, append(more, sign(recording.Silent, 1, 11, 20))...)
	s.saw(3, 2, 11, 30)
}

// steady has server 1 lead throughout.
func (s *scene) steady(ofLeader []recording.Sign, ofFollower ...recording.Sign) {
	s.saw(1, 1, 0, 30, ofLeader...)
	s.saw(2, 1, 0, 30, ofFollower...)
	s.saw(3, 1, 0, 30)
}

// interrupted has follower 3 end some times, for a second in every five.
func (s *scene) interrupted(times int64, how recording.Ending) {
	var silences []recording.Sign
	for n := range times {
		s.saw(3, 1, 5*n, 5*n+4).Ended = how
		s.starts(3)
		silences = append(silences, sign(recording.Silent, 3, 5*n+4, 5*n+5))
	}
	s.saw(3, 1, 5*times, 5*times+10)
	s.saw(1, 1, 0, 5*times+10, silences...)
	s.saw(2, 1, 0, 5*times+10)
}

// deserted returns the signs of leader 1 when it hears neither follower.
func deserted(from, to int64) []recording.Sign {
	return []recording.Sign{
		sign(recording.Silent, 2, from, to), sign(recording.Silent, 3, from, to), sign(recording.NoMajority, 0, from, to),
	}
}

func refusals(kind recording.Kind, count uint32, from, to int64) recording.Sign {
	return recording.Sign{Kind: kind, From: from * second, To: to * second, Count: count}
}

func failed(reason string, from, to int64) recording.Sign {
	return recording.Sign{Kind: recording.FailedAnswer, Reason: reason, From: from * second, To: to * second, Count: 9}
}

// stopWithoutSuccessor has leader 1 stop at second 10, and the others elect nobody until second 25.
func (s *scene) stopWithoutSuccessor(ofServer3 ...recording.Sign) {
	s.saw(1, 1, 0, 10).Ended = recording.Stopped
	s.saw(2, 1, 0, 10)
	s.saw(3, 1, 0, 10)
	s.saw(2, 0, 10, 25)
	s.saw(3, 0, 10, 25, ofServer3...)
	s.saw(2, 2, 25, 30)
	s.saw(3, 2, 25, 30)
}

func (s *scene) text() []byte {
	var text bytes.Buffer
	for _, one := range s.summaries {
		json.NewEncoder(&text).Encode(one)
	}
	return text.Bytes()
}

// A sceneCase is a scene with the starts and texts of its incidents.
type sceneCase struct {
	play func(*scene)
	want string
}

var scenes = map[string]sceneCase{
	"nothing": {play: func(s *scene) { s.steady(nil) }},
	"a power cut that takes the last summaries": {
		play: func(s *scene) { s.failover(); s.saw(1, 1, 0, 4); s.starts(1); s.saw(1, 2, 20, 30) },
		want: "10: no writes for 1.0 s. Server 1 had crashed.",
	},
	"a pause of a server whose clock is wrong": {
		play: func(s *scene) {
			s.failover()
			s.saw(1, 1, 0, 20, sign(recording.Paused, 0, 10, 20), sign(recording.SlowDisk, 0, 10, 20)).Zero -= 90 * minute
			s.saw(1, 2, 20, 30).Zero -= 90 * minute
		},
		want: "10: no writes for 1.0 s. Server 1 was paused.",
	},
	"a cut": {
		play: func(s *scene) {
			s.failover()
			s.saw(1, 1, 0, 20, deserted(10, 20)...)
			s.saw(1, 2, 20, 30)
		},
		want: "10: no writes for 1.0 s. Server 1 was cut off from servers 2 and 3.",
	},
	"a silent server without a recording": {
		play: func(s *scene) { s.failover() },
		want: "10: no writes for 1.0 s. Server 1 was silent for an unknown reason.",
	},
	"a leader whose port closes": {
		play: func(s *scene) { s.failover(sign(recording.PortClosed, 1, 10, 20)) },
		want: "10: no writes for 1.0 s. Server 1 was down, or its peer port was closed.",
	},
	"one slow follower, which can't slow writes down": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.SlowWrites, 0, 10, 15)}, sign(recording.SlowDisk, 0, 9, 15))
		},
		want: "9: a fault for 6.0 s that did not stop writes. The disk of server 2 was slow." +
			"10: writes took up to 1.0 s for 5.0 s. The cause is unknown.",
	},
	"writes that pile up without a fault": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.SlowWrites, 0, 10, 15), sign(recording.Overload, 0, 10, 15)})
		},
		want: "10: writes took up to 1.0 s for 5.0 s. Server 1 was overloaded.",
	},
	"two faults that take the majority": {
		play: func(s *scene) {
			s.saw(1, 1, 0, 30, sign(recording.Silent, 2, 5, 25), sign(recording.Stalled, 0, 10, 21))
			s.saw(3, 1, 0, 30, sign(recording.FullDisk, 0, 10, 21))
			s.saw(2, 1, 0, 5)
			s.starts(2)
			s.saw(2, 1, 25, 30)
		},
		want: "10: no writes for 11 s. Server 2 had crashed, and the disk of server 3 was full.",
	},
	"an outage that one stopped server can't account for": {
		play: func(s *scene) { s.stopWithoutSuccessor() },
		want: "10: no writes for 15 s. The cause is unknown.",
	},
	"the same outage with a long election timeout": {
		play: func(s *scene) { s.stopWithoutSuccessor(); s.summaries[3].ElectionTimeout = 10 * second },
		want: "10: no writes for 15 s. Server 1 was stopped.",
	},
	"an outage that goes on long after a majority is back": {
		play: func(s *scene) { s.stopWithoutSuccessor(sign(recording.Paused, 0, 10, 12)) },
		want: "10: no writes for 15 s. The cause is unknown.",
	},
	"an outage that a brief second fault prolongs": {
		play: func(s *scene) { s.stopWithoutSuccessor(sign(recording.Paused, 0, 17, 21)) },
		want: "10: no writes for 15 s. Server 1 was stopped, and server 3 was paused.",
	},
	"failed answers without a fault": {
		play: func(s *scene) { s.steady(nil, failed("A_LATER_REASON", 5, 9)) },
		want: "5: requests were refused for 4.0 s. The cause is unknown.",
	},
	"failed answers of a follower that is cut off": {
		play: func(s *scene) { s.steady(nil, sign(recording.Silent, 1, 5, 9), failed(protocol.NoLeader, 6, 9)) },
		want: "5: a fault for 4.0 s that did not stop writes. Messages were lost between servers 1 and 2." +
			"6: requests were refused for 3.0 s. Messages were lost between servers 1 and 2.",
	},
	"failed answers that outlast a fault": {
		play: func(s *scene) { s.steady(nil, sign(recording.SlowDisk, 0, 5, 9), failed(protocol.TimedOut, 6, 20)) },
		want: "5: a fault for 4.0 s that did not stop writes. The disk of server 2 was slow." +
			"6: requests were refused for 14 s. The cause is unknown.",
	},
	"failed answers beside refusals by rules": {
		play: func(s *scene) {
			s.steady(nil,
				refusals(recording.NotAllowed, 9, 5, 20), failed(protocol.NotAllowed, 5, 20),
				failed(protocol.Internal, 8, 9))
		},
		want: "5: requests were refused for 15 s. A client lacked permission at server 2." +
			"8: requests were refused for 1.0 s. The cause is unknown.",
	},
	"failed answers during an outage": {
		play: func(s *scene) { s.failover(failed(protocol.NoLeader, 10, 12)) },
		want: "10: no writes for 1.0 s. Server 1 was silent for an unknown reason.",
	},
	"failed answers at two handovers": {play: func(s *scene) {
		s.saw(1, 1, 0, 10)
		s.saw(1, 2, 10, 19, failed(protocol.LeaderChanged, 10, 19))
		s.saw(1, 3, 19, 30)
		s.saw(2, 2, 10, 19)
	}},
	"answers that fail at a handover, and again long after it": {
		play: func(s *scene) {
			s.saw(1, 1, 0, 10)
			s.saw(1, 2, 10, 30, failed(protocol.LeaderChanged, 10, 20))
			s.saw(2, 2, 10, 30)
		},
		want: "12: requests were refused for 8.0 s. The cause is unknown.",
	},
	"answers that fail late, right after a handover": {
		play: func(s *scene) {
			late := failed(protocol.NoLeader, 10, 12)
			late.Worst = 2 * second
			s.saw(1, 1, 0, 10)
			s.saw(1, 2, 10, 30, late)
			s.saw(2, 2, 10, 30)
		},
		want: "10: requests were refused for 2.0 s. The cause is unknown.",
	},
	"a silence at one server just when another becomes slow": {
		play: func(s *scene) {
			s.saw(1, 1, 0, 30, sign(recording.SlowLink, 2, 5, 9), sign(recording.Silent, 3, 5, 6))
			s.saw(2, 1, 0, 30, sign(recording.NoAnswer, 4, 5, 9), sign(recording.NoAnswer, 5, 5, 9))
			for id := uint32(3); id <= 5; id++ {
				s.saw(id, 1, 0, 30)
			}
		},
		want: "5: a fault for 4.0 s that did not stop writes. The network was slow between servers 1 and 2.",
	},
	"invalid requests": {play: func(s *scene) { s.steady(nil, failed(protocol.BadKey, 5, 9)) }},
	"a full quota": {
		play: func(s *scene) { s.steady([]recording.Sign{refusals(recording.FullQuota, 9, 5, 20)}) },
		want: "5: writes were refused for 15 s. The quota was full at server 1.",
	},
	"too many clients": {
		play: func(s *scene) { s.steady(nil, refusals(recording.TooManyClients, 9, 5, 20)) },
		want: "5: requests were refused for 15 s. Server 2 had too many clients.",
	},
	"a restore that has not ended": {
		play: func(s *scene) { s.steady([]recording.Sign{refusals(recording.Restoring, 9, 5, 20)}) },
		want: "5: requests were refused for 15 s. A restore had not ended at server 1.",
	},
	"one refused certificate": {
		play: func(s *scene) { s.steady(nil, refusals(recording.ClientCertificate, 1, 5, 6)) },
		want: "5: a request was refused. A certificate was missing or refused between clients and server 2.",
	},
	"refusals around an outage": {
		play: func(s *scene) { s.failover(refusals(recording.NotAllowed, 9, 5, 25)) },
		want: "5: requests were refused for 20 s. A client lacked permission at server 2." +
			"10: no writes for 1.0 s. Server 1 was silent for an unknown reason.",
	},
	"a brief refusal without a fault": {
		play: func(s *scene) { s.steady([]recording.Sign{{Kind: recording.Refused, From: 5000, To: 5020}}) },
		want: "5: writes were refused for 20 ms. The cause is unknown.",
	},
	"slow reads": {
		play: func(s *scene) { s.steady([]recording.Sign{sign(recording.SlowReads, 0, 5, 9)}) },
		want: "5: reads took up to 1.0 s for 4.0 s. The cause is unknown.",
	},
	"a leader that is a little slow": {
		play: func(s *scene) { s.saw(1, 1, 0, 30, sign(recording.SlowDisk, 0, 5, 9)).Slowest = 190 },
		want: "5: writes took up to 190 ms for 4.0 s. The disk of server 1 was slow.",
	},
	"a follower that is a little slow, and not needed": {
		play: func(s *scene) {
			s.saw(1, 1, 0, 30).Slowest = 190
			s.saw(2, 1, 0, 30, sign(recording.SlowDisk, 0, 5, 9))
		},
		want: "5: a fault for 4.0 s that did not stop writes. The disk of server 2 was slow.",
	},
	"a follower that is a little slow, while the other is paused": {
		play: func(s *scene) {
			s.saw(1, 1, 0, 30).Slowest = 190
			s.saw(2, 1, 0, 30, sign(recording.SlowDisk, 0, 5, 9))
			s.saw(3, 1, 0, 30, sign(recording.Paused, 0, 6, 12))
		},
		want: "5: writes took up to 190 ms for 4.0 s. The disk of server 2 was slow." +
			"6: a fault for 6.0 s that did not stop writes. Server 3 was paused.",
	},
	"a follower that is a little slow, while the other is paused only briefly": {
		play: func(s *scene) {
			s.saw(1, 1, 0, 30).Slowest = 190
			s.saw(2, 1, 0, 30, sign(recording.SlowDisk, 0, 5, 25))
			s.saw(3, 1, 0, 30, sign(recording.Paused, 0, 6, 7))
		},
		want: "5: a fault for 20 s that did not stop writes. The disk of server 2 was slow." +
			"6: a fault for 1.0 s that did not stop writes. Server 3 was paused.",
	},
	"the only follower is a little slow": {
		play: func(s *scene) {
			leader, follower := s.saw(1, 1, 0, 30), s.saw(2, 1, 0, 30, sign(recording.SlowDisk, 0, 5, 9))
			leader.Slowest, leader.Voters, follower.Voters = 190, []uint32{1, 2}, []uint32{1, 2}
		},
		want: "5: writes took up to 190 ms for 4.0 s. The disk of server 2 was slow.",
	},
	"a learner that is a little slow, like its leader": {
		play: func(s *scene) {
			slow := sign(recording.SlowDisk, 0, 5, 9)
			leader, learner := s.saw(1, 1, 0, 30, slow), s.saw(2, 1, 0, 30, slow)
			leader.Slowest, leader.Voters, learner.Voters = 190, []uint32{1}, []uint32{1}
		},
		want: "5: writes took up to 190 ms for 4.0 s. The disk of server 1 was slow." +
			"5: a fault for 4.0 s that did not stop writes. The disk of server 2 was slow.",
	},
	"one stall of a leader that is slow for long": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.SlowWrites, 0, 10, 12), sign(recording.SlowDisk, 0, 5, 25)})
			s.summaries[0].Slowest = second
		},
		want: "10: writes took up to 1.0 s for 2.0 s. The disk of server 1 was slow.",
	},
	"refused writes while the leader is a little slow": {
		play: func(s *scene) {
			s.steady([]recording.Sign{
				sign(recording.SlowDisk, 0, 5, 10), sign(recording.FullDisk, 0, 8, 10), sign(recording.Refused, 0, 8, 10),
			})
			s.summaries[0].Slowest = 95
		},
		want: "5: writes took up to 95 ms for 5.0 s. The disk of server 1 was slow." +
			"8: writes were refused for 2.0 s. The disk of server 1 was slow, and the disk of server 1 was full.",
	},
	"a slow write that is long over when the leader's disk gets slow": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.SlowWrites, 0, 5, 6), sign(recording.SlowDisk, 0, 17, 19)})
			s.summaries[0].Slowest = second
		},
		want: "5: writes took up to 1.0 s for 1.0 s. The cause is unknown." +
			"17: a fault for 2.0 s that did not stop writes. The disk of server 1 was slow.",
	},
	"a leader that stays a little slow after a brief outage": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.SlowDisk, 0, 5, 12), sign(recording.NoMajority, 0, 5, 6)})
			s.summaries[0].Slowest = 190
		},
		want: "5: no writes for 1.0 s. The disk of server 1 was slow." +
			"5: writes took up to 190 ms for 7.0 s. The disk of server 1 was slow.",
	},
	"a wrong address for clients": {
		play: func(s *scene) { s.steady(nil, refusals(recording.NotForwarded, 9, 5, 9)) },
		want: "5: requests were refused for 4.0 s. Server 1 could not be reached at its address for clients.",
	},
	"a wrong address for peers": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.Silent, 2, 5, 9), sign(recording.PortClosed, 2, 5, 9)})
		},
		want: "5: a fault for 4.0 s that did not stop writes. Server 2 could not be reached at its address for peers.",
	},
	"a wrong certificate for peers": {
		play: func(s *scene) { s.steady([]recording.Sign{sign(recording.BadCertificate, 2, 5, 9)}) },
		want: "5: a fault for 4.0 s that did not stop writes. A certificate was refused between servers 1 and 2.",
	},
	"a wrong certificate beside a cut": {
		play: func(s *scene) {
			refused := sign(recording.BadCertificate, 3, 5, 9)
			s.steady([]recording.Sign{refused, sign(recording.Silent, 2, 5, 9), sign(recording.NoMajority, 0, 5, 9)}, refused)
		},
		want: "5: no writes for 4.0 s. Server 3 was cut off by a refused certificate, and messages were lost between servers 1 and 2.",
	},
	"a full disk that fills its link": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.NarrowLink, 2, 5, 11)}, sign(recording.FullDisk, 0, 5, 9))
		},
		want: "5: a fault for 4.0 s that did not stop writes. The disk of server 2 was full.",
	},
	"a transfer during which clients back off": {
		play: func(s *scene) { s.steady([]recording.Sign{{Kind: recording.Transferring, From: 5000, To: 5200}}) },
		want: "5: writes were refused for 200 ms. The cause is unknown.",
	},
	"a quick transfer, and one that hangs": {
		play: func(s *scene) {
			s.steady([]recording.Sign{{Kind: recording.Transferring, From: 1000, To: 1040}, sign(recording.Transferring, 0, 5, 7)})
		},
		want: "5: writes were refused for 2.0 s. The cause is unknown.",
	},
	"a power failure that takes all summaries of the first leader": {
		play: func(s *scene) {
			for id := uint32(1); id <= 3; id++ {
				s.saw(id, 0, 0, 1)
				s.starts(id)
				s.saw(id, 1, 12, 30).StartedWith = 60
			}
		},
		want: "1: no writes for 11 s. Servers 1, 2 and 3 had crashed.",
	},
	"forwarding that fails on a slow link": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.SlowLink, 2, 4, 9)}, refusals(recording.NotForwarded, 9, 5, 9))
		},
		want: "4: a fault for 5.0 s that did not stop writes. The network was slow between servers 1 and 2." +
			"5: requests were refused for 4.0 s. The network was slow between servers 1 and 2.",
	},
	"a power failure that takes a follower's summaries of the first election": {
		play: func(s *scene) {
			s.saw(1, 0, 0, 3)
			s.saw(1, 1, 3, 30, sign(recording.Silent, 2, 8, 12))
			s.saw(2, 0, 0, 1)
			s.starts(2)
			s.saw(2, 1, 12, 30).StartedWith = 60
		},
		want: "8: a fault for 4.0 s that did not stop writes. Server 2 had crashed.",
	},
	"a leader that stays slow after its last slow write": {
		play: func(s *scene) {
			s.steady([]recording.Sign{sign(recording.SlowWrites, 0, 5, 8), sign(recording.SlowDisk, 0, 5, 9)})
		},
		want: "5: writes took up to 1.0 s for 4.0 s. The disk of server 1 was slow.",
	},
	"a lost disk": {
		play: func(s *scene) {
			s.saw(1, 1, 0, 30, sign(recording.Silent, 2, 5, 15), sign(recording.Replaced, 2, 14, 15))
			s.saw(2, 1, 15, 30)
		},
		want: "5: a fault for 10 s that did not stop writes. Server 2 was gone, and was replaced.",
	},
	"a server that comes late to the creation": {play: func(s *scene) {
		s.saw(1, 1, 0, 30, sign(recording.Silent, 2, 0, 15), sign(recording.Replaced, 2, 14, 15))
		s.saw(2, 1, 15, 30)
	}},
	"two crashes, which are no loop": {
		play: func(s *scene) { s.interrupted(2, "") },
		want: "4: a fault for 1.0 s that did not stop writes. Server 3 had crashed." +
			"9: a fault for 1.0 s that did not stop writes. Server 3 had crashed.",
	},
	"the last server's disk fails": {
		play: func(s *scene) { s.saw(1, 1, 0, 10).Ended = recording.DiskError },
		want: "10: the recording ends. The disk of server 1 had failed.",
	},
	"an older release in between": {play: func(s *scene) {
		s.saw(1, 1, 0, 10).Ended = recording.Stopped
		s.starts(1)
		s.saw(1, 1, 900, 910).StartedWith = 7
	}},
	"servers that are far apart": {play: func(s *scene) {
		s.saw(1, 1, 0, 900, recording.Sign{Kind: recording.SlowLink, Peer: 2, To: 900 * second, Worst: 100})
		s.saw(2, 1, 0, 900)
	}},
	"a removed server that runs on": {play: func(s *scene) {
		s.saw(1, 1, 0, 10)
		s.saw(1, 1, 10, 30).Voters = []uint32{1, 2}
		s.saw(3, 1, 0, 30, sign(recording.Silent, 1, 5, 30))
	}},
	"a recording that was copied earlier": {play: func(s *scene) { s.saw(1, 1, 0, 9); s.saw(2, 1, 0, 30); s.saw(3, 1, 0, 30) }},
	"a cluster that is shut down": {play: func(s *scene) {
		s.saw(1, 1, 0, 30, sign(recording.Silent, 2, 27, 30), sign(recording.NoMajority, 0, 28, 30)).Ended = recording.Stopped
		s.saw(2, 1, 0, 27).Ended, s.saw(3, 1, 0, 28).Ended = recording.Stopped, recording.Stopped
	}},
}

func (s *scene) incidents() []*Incident {
	return Read([]recording.File{{Content: s.text()}}).Incidents(time.Time{}, time.Time{})
}

func checkScenes(t *testing.T, all map[string]sceneCase) {
	t.Helper()
	for name, c := range all {
		var s scene
		var got strings.Builder
		c.play(&s)
		for _, i := range s.incidents() {
			fmt.Fprint(&got, (i.Start.UnixMilli()-sceneStart)/second, ": ", i.Text)
		}
		if got.String() != c.want {
			t.Errorf("%s: got %q, want %q", name, &got, c.want)
		}
	}
}

func TestAnIncidentHasTheCausesThatAccountForIt(t *testing.T) { checkScenes(t, scenes) }

func FuzzAnySummariesGiveAPage(f *testing.F) {
	for _, name := range slices.Sorted(maps.Keys(scenes)) {
		var s scene
		scenes[name].play(&s)
		f.Add(s.text())
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		h, always := Read([]recording.File{{Content: text}}), time.Time{}
		for _, entry := range h.Page(h.Incidents(always, always), always, always).Incidents {
			if entry.Seconds <= 0 || len(entry.Advice) == 0 {
				t.Errorf("got %+v, want a length and advice", entry.Incident)
			}
		}
	})
}
