//go:build slow

package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

var locksFor = flag.Duration("locks-for", 0, "how long locks run under faults (until each fault has happened once)")

const (
	// A writer is fenced by nothing, and ends only by SIGKILL or with the test's folder.
	trialWriter = `trap '' TERM; while [ -e writer ]; do echo $DRIFTLESS_LOCK_TOKEN >>writes; sleep 0.05; done`
	// Each update increments a counter and leaves a key of its own. A job ends after an unknown outcome, because the
	// token does not order the updates of one holder. After a refusal it continues, so that the fence is tried.
	trialJob = `token=$DRIFTLESS_LOCK_TOKEN
		while [ -e writer ] && [ ! -e end$token ]; do
			n=$("$D" get counter) || exit; n=$((n + 1)); sleep 0.1
			"$D" txn --if L=$token --put counter=$n --put update/$token-$n=x
			case $? in
			0) echo $token $1 $PPID update/$token-$n >>acknowledged;;
			1) echo yes >refused$token;;
			*) exit;;
			esac
		done`
)

// A lockTrial is three servers and three contenders for a lock. The test's goroutine owns it.
type lockTrial struct {
	*user
	servers     []*proccluster.Server
	operator    *proccluster.Operator
	contenders  []*os.Process // all that were ever started
	waits       sync.WaitGroup
	unstoppable map[int]bool // tokens of the jobs whose holder and supervisor were both paused
}

// A fencedUpdate is a line of the file "acknowledged".
type fencedUpdate struct {
	token, contender, supervisor int
	key                          string
}

func (r *lockTrial) must(err error) {
	r.Helper()
	if err != nil && !errors.Is(err, os.ErrProcessDone) { // An earlier fault may have cost a holder its lock.
		r.Fatal(err)
	}
}

func startLockTrial(t *testing.T) *lockTrial {
	t.Helper()
	r := &lockTrial{user: newUser(t), unstoppable: map[int]bool{}}
	program, _ := filepath.Abs(os.Args[0])
	r.operator = &proccluster.Operator{Program: program, Home: r.home, Environment: append(r.command().Env, "D="+program)}
	cluster := proccluster.New(proccluster.Config{Folder: r.home, Ports: proccluster.Ports{Client: 7400, Peer: 7300}})
	t.Cleanup(func() { r.waits.Wait(); r.must(cluster.Close()) })
	bootstrap := []string{"bootstrap"}
	for range 3 {
		s := cluster.Add()
		r.launch(s)
		bootstrap = append(bootstrap, s.Argument())
	}
	r.servers = cluster.Servers
	r.mustRun("context add trial " + strings.Join(cluster.ClientAddresses(), " "))
	_, err := r.operator.Cluster(t.Context(), bootstrap...)
	r.must(err)
	r.mustRun("put counter 0")
	r.writeScript("writer", trialWriter)
	return r
}

func (r *lockTrial) launch(s *proccluster.Server) {
	r.must(s.Launch(r.command("serve", "--directory", s.Directory, "--address", s.ClientAddress,
		"--peer-address", s.PeerAddress, "--segment-bytes", testSegmentBytes)))
}

func hasEnded(p *os.Process) bool { return p.Signal(syscall.Signal(0)) != nil }

func (r *lockTrial) replaceContenders() {
	places := slices.Sorted(maps.Values(hidingPlaces))
	for range 3 - len(slices.DeleteFunc(slices.Clone(r.contenders), hasEnded)) {
		number := len(r.contenders)
		script := fmt.Sprintf(places[number%len(places)], "sh writer") + trialJob
		shell := []string{"sh", "bash"}[number%2]
		c := r.operator.Command(r.Context(), "lock", "L", "--ttl", "3s", "--", shell, "-c", script, "job", fmt.Sprint(number))
		c.Dir, c.SysProcAttr = r.home, &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
		r.must(c.Start())
		r.contenders = append(r.contenders, c.Process)
		r.waits.Go(func() { _ = c.Wait() }) // Under faults, any exit code is possible.
	}
}

func (r *lockTrial) acknowledged() (updates []fencedUpdate) {
	for line := range strings.Lines(r.text("acknowledged")) {
		var u fencedUpdate
		if _, err := fmt.Sscan(line, &u.token, &u.contender, &u.supervisor, &u.key); err == nil {
			updates = append(updates, u)
		}
	}
	return updates
}

// awaitUpdate waits for a new update with a token above the given one.
func (r *lockTrial) awaitUpdate(above int) fencedUpdate {
	all := r.acknowledged()
	before := len(all)
	r.until(fmt.Sprint("a job makes an update with a token above ", above), func() bool {
		r.replaceContenders()
		all = r.acknowledged()
		return len(all) > before && all[len(all)-1].token > above
	})
	return all[len(all)-1]
}

func (r *lockTrial) leader() (leader *proccluster.Server) {
	r.until("there is a leader", func() bool {
		if id := r.status().Leader; id != 0 {
			leader = r.servers[id-1]
		}
		return leader != nil
	})
	return leader
}

// faults returns what can happen to the job that has just made an update. Each lasts until it has had its effect.
func (r *lockTrial) faults(u fencedUpdate) map[string]func() {
	holder := r.contenders[u.contender]
	supervisor, err := os.FindProcess(u.supervisor)
	r.must(err)
	send := func(p *os.Process, s syscall.Signal) { r.must(p.Signal(s)) }
	awaitSuccessor := func() { r.awaitUpdate(u.token) }
	return map[string]func(){
		"end the job":          func() { r.writeScript(fmt.Sprint("end", u.token), ""); awaitSuccessor() },
		"terminate the holder": func() { send(holder, syscall.SIGTERM); awaitSuccessor() },
		"kill the holder":      func() { send(holder, syscall.SIGKILL); awaitSuccessor() },
		"kill the supervisor":  func() { send(supervisor, syscall.SIGKILL); awaitSuccessor() },
		"pause the holder":     func() { send(holder, syscall.SIGSTOP); awaitSuccessor(); send(holder, syscall.SIGCONT) },
		"pause the holder and the supervisor": func() {
			r.unstoppable[u.token] = true
			for _, p := range []*os.Process{holder, supervisor} {
				send(p, syscall.SIGSTOP)
				defer send(p, syscall.SIGCONT)
			}
			for range 5 { // The two jobs compete for the counter.
				awaitSuccessor()
			}
		},
		"kill the leader":  func() { s := r.leader(); r.must(s.Kill()); r.awaitUpdate(0); r.launch(s) },
		"pause the leader": func() { s := r.leader(); r.must(s.Pause()); r.awaitUpdate(0); r.must(s.Resume()) },
		"pause all servers": func() {
			for _, s := range r.servers {
				r.must(s.Pause())
				defer func() { r.must(s.Resume()) }()
			}
			r.until("the holder gives up", func() bool { return hasEnded(holder) })
		},
	}
}

func TestJobsUnderALockExcludeEachOtherThroughKillsAndPauses(t *testing.T) {
	r := startLockTrial(t)
	names := slices.Sorted(maps.Keys(r.faults(r.awaitUpdate(0))))
	for began, rounds := time.Now(), 0; rounds == 0 || time.Since(began) < *locksFor; rounds++ {
		for _, i := range rand.Perm(len(names)) {
			u := r.awaitUpdate(0)
			t.Logf("%v, token %d: %s", time.Since(began).Round(time.Second), u.token, names[i])
			r.faults(u)[names[i]]()
		}
	}
	r.awaitUpdate(0)
	r.must(os.Remove(filepath.Join(r.home, "writer")))
	r.until("all contenders end", func() bool {
		r.contenders = slices.DeleteFunc(r.contenders, hasEnded)
		return len(r.contenders) == 0
	})
	r.checkNoUpdateIsLost()
	r.checkNoJobsOverlap()
}

func (r *lockTrial) checkNoUpdateIsLost() {
	stored := strings.Fields(r.mustRun("list update/ --keys"))
	if got, want := r.mustRun("get counter"), fmt.Sprint(len(stored)); got != want {
		r.Errorf("got the counter %s, want %s, which is the number of updates", got, want)
	}
	for _, u := range r.acknowledged() {
		if !slices.Contains(stored, u.key) {
			r.Errorf("got no key %s, want every acknowledged update", u.key)
		}
	}
	refused, _ := filepath.Glob(filepath.Join(r.home, "refused*"))
	r.Logf("updates: %d; jobs that the fence refused: %d", len(stored), len(refused))
}

func (r *lockTrial) checkNoJobsOverlap() {
	highest := 0
	for field := range strings.FieldsSeq(r.text("writes")) {
		token, err := strconv.Atoi(field)
		r.must(err)
		if token < highest && !r.unstoppable[token] {
			r.Fatalf("got a write with token %d after one with %d, want the earlier job to have ended", token, highest)
		}
		highest = max(highest, token)
	}
	if highest == 0 {
		r.Error("got no writes of hidden processes, want some")
	}
}
