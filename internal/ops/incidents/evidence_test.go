package incidents

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
)

// In each of these tests, a scene that lacks the evidence for a cause stands beside a similar scene that has it.

// exactly is like sign, with times in milliseconds.
func exactly(kind recording.Kind, peer uint32, from, to int64) recording.Sign {
	return recording.Sign{Kind: kind, Peer: peer, From: from, To: to, Worst: to - from}
}

// followersVanish has leader 1 hear neither follower from second 10, step down at second 11, and lead again from second 15.
func (s *scene) followersVanish() {
	s.saw(1, 1, 0, 11, deserted(10, 11)...)
	s.saw(1, 0, 11, 15, sign(recording.NoAnswer, 2, 10, 15), sign(recording.NoAnswer, 3, 10, 15))
	s.saw(1, 1, 15, 30)
}

// freezes has a follower freeze from second 10 to 15. It was asleep until its election was due, so it dates the pause late.
func (s *scene) freezes(server uint32) {
	s.saw(server, 1, 0, 15, exactly(recording.Paused, 0, 10_900, 15_000), sign(recording.Silent, 1, 10, 15))
	s.saw(server, 1, 15, 30)
}

// givesUp has a follower run, but miss its leader from second 10 to 15.
func (s *scene) givesUp(server uint32) {
	s.saw(server, 1, 0, 11, sign(recording.Silent, 1, 10, 11)).To -= 400
	s.saw(server, 0, 11, 15).From -= 400
	s.saw(server, 1, 15, 30)
}

func TestASilenceIsAPartitionOnlyIfBothEndsAreKnownToHaveRun(t *testing.T) {
	missedFor := func(ms int64) func(*scene) {
		return func(s *scene) {
			s.steady([]recording.Sign{exactly(recording.Silent, 2, 10_000, 10_000+ms)}, exactly(recording.Silent, 1, 10_000, 10_000+ms))
		}
	}
	stepsClock := func(by int64) func(*scene) {
		return func(s *scene) {
			s.saw(1, 1, 0, 30, sign(recording.Silent, 2, 10, 15))
			s.saw(2, 1, 0, 15)
			s.saw(2, 1, 15, 30).Zero += by
			s.saw(3, 1, 0, 30)
		}
	}
	cutBesideCrash := func(until int64) func(*scene) {
		return func(s *scene) {
			s.saw(1, 1, 0, 11, sign(recording.Silent, 3, 7, 10), exactly(recording.Silent, 2, 10_000, 10_500),
				exactly(recording.NoMajority, 0, 10_000, 10_500)).To -= 500
			s.saw(2, 1, 0, 11, exactly(recording.Silent, 1, 10_000, 10_500)).To -= 500
			s.saw(1, 0, 11, until).From -= 500
			s.saw(2, 0, 11, until).From -= 500
			s.saw(1, 1, until, 30, sign(recording.Silent, 3, until, 17))
			s.saw(2, 1, until, 30)
			s.saw(3, 1, 0, 7)
			s.starts(3)
			s.saw(3, 1, 17, 30)
		}
	}
	checkScenes(t, map[string]sceneCase{
		"frozen followers": {
			func(s *scene) { s.followersVanish(); s.freezes(2); s.freezes(3) },
			"10: no writes for 5.0 s. Servers 2 and 3 were paused.",
		},
		"followers that run": {
			func(s *scene) { s.followersVanish(); s.givesUp(2); s.givesUp(3) },
			"10: no writes for 5.0 s. Server 1 was cut off from servers 2 and 3.",
		},
		"a cut while the third server is down": {
			cutBesideCrash(14), "10: no writes for 4.0 s. Server 3 had crashed, and messages were lost between servers 1 and 2.",
		},
		"the same signs with an outage that a brief pause can explain": {
			cutBesideCrash(12),
			"7: a fault for 10 s that coincided with an outage. Server 3 had crashed.10: no writes for 2.0 s. The cause is unknown.",
		},
		"a cut long before a pause": {
			func(s *scene) {
				s.steady([]recording.Sign{sign(recording.Silent, 2, 5, 15)}, sign(recording.Paused, 0, 12, 15))
			},
			"5: a fault for 5.8 s that did not stop writes. Messages were lost between servers 1 and 2." +
				"12: a fault for 3.0 s that did not stop writes. Server 2 was paused.",
		},
		"a silence that fits into a follower's sleep": {missedFor(1100), ""},
		"a longer silence": {
			missedFor(1300), "10: a fault for 1.3 s that did not stop writes. Messages were lost between servers 1 and 2.",
		},
		"a silence that ends with a leap of the clock": {stepsClock(5 * second), ""},
		"the same silence with a steady clock": {
			stepsClock(0), "10: a fault for 5.0 s that did not stop writes. Messages were lost between servers 1 and 2.",
		},
	})
}

func TestWhatWasUnderWayDuringASuspensionWasNotSlow(t *testing.T) {
	hangs := func(leap int64) func(*scene) {
		return func(s *scene) {
			s.saw(1, 1, 0, 30)
			s.saw(2, 1, 0, 15)
			s.saw(2, 1, 15, 30, sign(recording.SlowDisk, 0, 10, 15)).Zero += leap
		}
	}
	checkScenes(t, map[string]sceneCase{
		"a leap of the clock": {hangs(5 * second), ""},
		"a steady clock":      {hangs(0), "10: a fault for 5.0 s that did not stop writes. The disk of server 2 was slow."},
	})
}

func TestASyncThatBeganInTheSleepBeforeAPauseWasNotSlow(t *testing.T) {
	syncsFrom := func(ms int64) func(*scene) {
		return func(s *scene) {
			s.steady(nil, exactly(recording.Paused, 0, 11_500, 15_000), exactly(recording.SlowDisk, 0, ms, 15_000))
			s.summaries[1].ElectionTimeout = 1500
		}
	}
	const paused = "11: a fault for 3.5 s that did not stop writes. Server 2 was paused."
	checkScenes(t, map[string]sceneCase{
		"within the sleep": {syncsFrom(10_000), paused},
		"long before it":   {syncsFrom(5_000), "5: a fault for 3.4 s that did not stop writes. The disk of server 2 was slow." + paused},
	})
}

func TestAMissingRecordingIsNoEvidence(t *testing.T) {
	// witnessed adds the recordings of the servers up to last, which follow leader 1 and notice nothing.
	witnessed := func(last uint32, ofLeader ...recording.Sign) func(*scene) {
		return func(s *scene) {
			s.saw(1, 1, 0, 30, ofLeader...)
			for id := uint32(2); id <= last; id++ {
				s.saw(id, 1, 0, 30)
			}
		}
	}
	crowd := []recording.Sign{sign(recording.SlowWrites, 0, 10, 15), sign(recording.Overload, 0, 10, 15)}
	ends := func(s *scene) { s.saw(3, 1, 0, 10); s.starts(3); s.saw(3, 1, 15, 30) }
	checkScenes(t, map[string]sceneCase{
		"frozen followers, without the recording of their healthy leader": {
			func(s *scene) { s.freezes(2); s.freezes(3) },
			"10: no writes for 5.0 s. Servers 2 and 3 were paused.",
		},
		"a leader that hears nobody": {
			func(s *scene) { s.followersVanish() },
			"10: no leader for 5.0 s, as far as a minority can tell. The cause is unknown.",
		},
		"a frozen follower, which knows nothing of the others": {
			func(s *scene) { s.freezes(2) }, "10: a fault for 4.1 s that did not stop writes. Server 2 was paused.",
		},
		"a leader that hears a majority": {
			witnessed(2, sign(recording.Silent, 3, 10, 15)),
			"10: a fault for 5.0 s that did not stop writes. Server 3 was silent for an unknown reason.",
		},
		"a server that is late for the creation": {witnessed(2, sign(recording.Silent, 3, 0, 3)), ""},
		"a refused certificate": {
			witnessed(2, sign(recording.Silent, 3, 10, 15), sign(recording.BadCertificate, 3, 10, 15)),
			"10: a fault for 5.0 s that did not stop writes. A certificate was refused between servers 1 and 3.",
		},
		"a full link to a server whose disk may be full": {witnessed(2, sign(recording.NarrowLink, 3, 10, 15)), ""},
		"a full link to a healthy server": {
			witnessed(3, sign(recording.NarrowLink, 3, 10, 15)),
			"10: a fault for 5.0 s that did not stop writes. The network was slow between servers 1 and 3.",
		},
		"a brief silence that may be the onset of slowness": {witnessed(2, exactly(recording.Silent, 2, 10_000, 11_500)), ""},
		"writes that may wait for the followers": {
			witnessed(1, crowd...), "10: writes took up to 1.0 s for 5.0 s. The cause is unknown.",
		},
		"writes that wait beside a healthy follower": {
			witnessed(2, crowd...), "10: writes took up to 1.0 s for 5.0 s. Server 1 was overloaded.",
		},
		"an end without a witness": {ends, "10: a fault for 5.0 s that did not stop writes. Server 3 was silent for an unknown reason."},
		"an end that the witness could not hear": {
			func(s *scene) { ends(s); witnessed(2, sign(recording.Silent, 3, 7, 15))(s) },
			"7: a fault for 2.9 s that did not stop writes. Messages were lost between servers 1 and 3." +
				"10: a fault for 5.0 s that did not stop writes. Server 3 was silent for an unknown reason.",
		},
		"an end with a witness": {
			func(s *scene) { ends(s); witnessed(1, sign(recording.Silent, 3, 10, 15))(s) },
			"10: a fault for 5.0 s that did not stop writes. Server 3 had crashed.",
		},
		"new members that know their leader, but no voters yet": {
			func(s *scene) { s.saw(2, 1, 0, 9).Voters, s.saw(3, 1, 0, 9).Voters = nil, nil }, "",
		},
	})
}

func TestOnlyAServerThatHasLostAMajorityIsBlamedForItsLinks(t *testing.T) {
	slowTo := func(peers ...uint32) func(*scene) {
		return func(s *scene) {
			for id := uint32(1); id <= 5; id++ {
				s.saw(id, 1, 0, 30).Voters = []uint32{1, 2, 3, 4, 5}
			}
			for _, peer := range peers {
				s.summaries[0].Signs = append(s.summaries[0].Signs, sign(recording.SlowLink, peer, 5, 9))
			}
		}
	}
	const start = "5: a fault for 4.0 s that did not stop writes. The network was slow "
	checkScenes(t, map[string]sceneCase{
		"one link":    {slowTo(2), start + "between servers 1 and 2."},
		"two links":   {slowTo(2, 3), start + "between server 1 and servers 2 and 3."},
		"three links": {slowTo(2, 3, 4), start + "at server 1."},
	})
}

// succeeds has server 2 take over at once when the port of leader 1 closes for good at second 10.
func (s *scene) succeeds() {
	s.saw(2, 1, 0, 10)
	s.saw(3, 1, 0, 10)
	s.saw(2, 2, 10, 30, sign(recording.Silent, 1, 10, 30), sign(recording.PortClosed, 1, 10, 30))
	s.saw(3, 2, 10, 30)
}

func TestAClosedPortIsACauseAndACrashOnlyIfTheServersRecordingBreaksOff(t *testing.T) {
	const start = "10: a fault for the last 20 s that did not stop writes. "
	follower := func(more ...recording.Sign) func(*scene) {
		return func(s *scene) {
			s.saw(1, 1, 0, 30, append(more, sign(recording.Silent, 3, 10, 30), sign(recording.PortClosed, 3, 10, 30))...)
			s.saw(2, 1, 0, 30)
		}
	}
	checkScenes(t, map[string]sceneCase{
		"a leader without a recording": {func(s *scene) { s.succeeds() }, start + "Server 1 was down, or its peer port was closed."},
		"a leader with a recording":    {func(s *scene) { s.succeeds(); s.saw(1, 1, 0, 10) }, start + "Server 1 had crashed."},
		"a follower":                   {follower(), start + "Server 3 was down, or its peer port was closed."},
		"a port that closes only at the end of a silence": {
			follower(sign(recording.NoAnswer, 3, 10, 29)), start + "Server 3 was silent for an unknown reason.",
		},
	})
}

func TestTheAdviceIsToStartAServerOnlyIfItIsStillDown(t *testing.T) {
	for name, c := range map[string]struct {
		play func(*scene)
		want bool
	}{
		"killed":  {func(s *scene) { s.succeeds(); s.saw(1, 1, 0, 10) }, true},
		"gone":    {func(s *scene) { s.succeeds() }, true},
		"stopped": {func(s *scene) { s.succeeds(); s.saw(1, 1, 0, 10).Ended = recording.Stopped }, true},
		"back":    {func(s *scene) { s.interrupted(1, "") }, false},
	} {
		var s scene
		c.play(&s)
		advice := s.incidents()[0].Advice
		if got := slices.ContainsFunc(advice, func(line string) bool { return strings.HasPrefix(line, "Start ") }); got != c.want {
			t.Errorf("%s: got %q, want the advice to start the server: %t", name, advice, c.want)
		}
	}
}

func TestOneSlowWriteDoesNotHideTheEarlierDelaysOfASlowLeader(t *testing.T) {
	checkScenes(t, map[string]sceneCase{"a slow state machine": {
		func(s *scene) {
			s.saw(1, 1, 0, 30, sign(recording.SlowMachine, 0, 5, 12), sign(recording.SlowWrites, 0, 10, 11)).Slowest = 190
		},
		"5: writes took up to 1.0 s for 7.0 s. The state machine of server 1 was slow.",
	}})
}

func TestAFaultIsNotSaidToHaveSparedWritesDuringAnOutage(t *testing.T) {
	checkScenes(t, map[string]sceneCase{"one of two silent followers is recorded": {
		func(s *scene) { s.followersVanish(); s.freezes(2) },
		"10: no writes for 5.0 s. The cause is unknown.10: a fault for 4.1 s that coincided with an outage. Server 2 was paused.",
	}})
}

func TestFailuresFromAServersStartToItsStopAreAnIncidentIfClientsHaveWaited(t *testing.T) {
	waitedFor := func(ms int64) func(*scene) {
		return func(s *scene) {
			failures := failed(protocol.NoLeader, 10, 20)
			failures.Worst = ms
			s.saw(1, 1, 0, 30)
			s.saw(3, 1, 0, 10).Ended = recording.Stopped
			s.starts(3)
			s.saw(3, 0, 10, 20, failures).Ended = recording.Stopped
			s.starts(3)
			s.saw(3, 1, 20, 30)
		}
	}
	const first, last = "10: a planned restart of 1 ms. Server 3 was stopped.", "20: a planned restart of 1 ms. Server 3 was stopped."
	checkScenes(t, map[string]sceneCase{
		"they have waited":          {waitedFor(2 * second), first + "11: requests were refused for 8.0 s. The cause is unknown." + last},
		"they were refused at once": {waitedFor(0), first + last},
	})
}
