//go:build slow

package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// asCounter makes the test binary a job that counts its signals. A shell would merge those that arrive during one command.
const asCounter = "--count-signals"

func init() {
	if !slices.Equal(os.Args[1:], []string{asCounter}) {
		return
	}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	_ = os.WriteFile("up", []byte("up"), 0o600)
	var got []os.Signal
	for quiet := testTimeout; ; quiet = time.Second { // That is twice as long as a supervisor holds a signal back.
		select {
		case one := <-signals:
			got = append(got, one)
		case <-time.After(quiet):
			_ = os.WriteFile("got", fmt.Append(nil, got), 0o600)
			os.Exit(0)
		}
	}
}

func childrenByParent() map[int][]int {
	all, _ := procfs.AllProcs()
	children := map[int][]int{}
	for _, p := range all {
		if stat, err := p.Stat(); err == nil {
			children[stat.PPID] = append(children[stat.PPID], p.PID)
		}
	}
	return children
}

// family returns a process and all its descendants, parents first.
func family(pid int) []int {
	children, found := childrenByParent(), []int{pid}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
	}
	return found
}

// A sender signals some processes, given the holder, which leads its group. Without targets it uses the terminal.
type sender struct {
	signal     syscall.Signal
	atTerminal bool
	targets    func(holder int) []int
}

func TestOneSignalFromOutsideIsOneSignalToTheJob(t *testing.T) {
	holder := func(pid int) []int { return []int{pid} }
	group := func(pid int) []int { return []int{-pid} }
	both := func(pid int) []int { return []int{pid, -pid} }
	withChildren := func(pid int) []int { return append(childrenByParent()[pid], pid) }
	senders := map[string]sender{
		"pkill -P and kill":      {syscall.SIGTERM, false, withChildren},
		"closed terminal":        {syscall.SIGHUP, true, nil},
		"kill":                   {syscall.SIGTERM, false, holder},
		"kill at a terminal":     {syscall.SIGTERM, true, holder},
		"kill -INT":              {syscall.SIGINT, true, holder},
		"kill of the group":      {syscall.SIGTERM, false, group},
		"kill %1":                {syscall.SIGTERM, true, group},
		"timeout before a lock":  {syscall.SIGTERM, false, both},
		"Ctrl-C":                 {syscall.SIGINT, true, nil},
		"a shell's hang-up":      {syscall.SIGHUP, true, group},
		"stop of a systemd unit": {syscall.SIGTERM, false, family},
	}
	const inner = `"$D" lock inner$$ -- `
	jobs := map[string]string{
		"plain": "", "timeout": "timeout 600", "setsid": "setsid -w", "lock": inner, "lock and setsid": inner + "setsid -w",
	}
	owner := newJobUser(t)
	for from, s := range senders {
		for name, wrapper := range jobs {
			t.Run(from+", "+name, func(t *testing.T) {
				t.Parallel()
				// The program timeout sends a signal to its child and again to its group, with or without a lock.
				extra := 0
				if name == "timeout" {
					extra = 1 + strings.Count(from, "systemd")
				}
				want := fmt.Sprintf(`^\[%v( %[1]v){0,%d}]$`, s.signal, extra)
				if got := signalJob(t, owner, s, wrapper); !regexp.MustCompile(want).MatchString(got) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

// signalJob runs a counter under a lock in a user's cluster, and returns the signals that it got from a sender.
func signalJob(t *testing.T, owner *user, s sender, wrapper string) string {
	t.Helper()
	// The promise holds only if neither the sender nor the lock stalls for a tenth of a second, so both get priority over
	// other tests. The priority belongs to this thread, which passes it on to its children and ends with the test.
	runtime.LockOSThread()
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, -15) // Only root may do this.
	u := &user{T: t, home: t.TempDir()}
	program, _ := filepath.Abs(os.Args[0])
	// The first process outlasts the counter, so that no signal comes from the job's end.
	script := fmt.Sprintf(`exec "$D" lock outer$$ --ttl 1m -- sh -c 'trap : INT TERM HUP; %s "$D" %s'`, wrapper, asCounter)
	c := exec.Command("env", "--default-signal", "sh", "-c", script)
	c.Dir, c.Env = u.home, append(owner.command().Env, "D="+program)
	var window *os.File
	if s.atTerminal {
		window = u.attachTerminal(c)
	}
	u.startInSession(c)
	u.until("the job runs", func() bool { return u.text("up") != "" })
	switch {
	case s.targets != nil:
		for _, target := range s.targets(c.Process.Pid) {
			_ = syscall.Kill(target, s.signal)
		}
	case s.signal == syscall.SIGHUP:
		_ = window.Close()
	default:
		_, _ = window.WriteString("\x03")
	}
	_ = c.Wait()
	return u.text("got")
}

func TestALockSaysWhatItDoesBesideRunningTheCommand(t *testing.T) {
	const (
		daemon  = ` -- sh -c 'setsid -f sh stubborn >/dev/null 2>&1; sh await up; %s' 2>&1 || true; flock -n alive true || echo lives`
		stopped = `driftless: stopping process \d+ \("sh"\), which the command has left running`
		other   = "driftless context add other $UNUSED >&2;"
	)
	for name, c := range map[string]struct{ script, want string }{
		"daemon":          {"driftless lock L --ttl 5s" + fmt.Sprintf(daemon, ""), stopped + `: --keep-daemons(?s:.*) it$`},
		"kept daemon":     {"driftless lock L --keep-daemons" + fmt.Sprintf(daemon, "") + "; driftless lock L --no-wait true", `^lives$`},
		"crashed command": {"driftless lock L --ttl 5s --keep-daemons" + fmt.Sprintf(daemon, "kill -9 $$"), stopped + `(\n.*running)*$`},
		"full pipe":       {`{ driftless lock L -- sh -c 'yes &' 2>&1; echo $? >code; } | sh await code; cat code`, `^0$`},
		"closed pipe":     {`{ driftless lock L -- sh -c 'sleep 30 &' 2>&1; echo $? >code; } | true; cat code`, `^0$`},
		"other context":   {other + "driftless lock L --context one true 2>&1", `context "one", and not the current one, "other"`},
		"same context":    {"driftless lock L --context one true 2>&1", `^$`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newJobUser(t)
			got := u.shell("UNUSED=" + addressOf(u.port+299) + "\n" + c.script)
			if !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestASignalEndsTheWaitForAProcessThatCannotBeStopped(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can start another user's process")
	}
	t.Parallel()
	got := newJobUser(t).shell(`setpriv --bounding-set=-kill --inh-caps=-kill driftless lock L --ttl 5s -- \
			sh -c 'setpriv --reuid 65534 sleep 60 >/dev/null 2>&1 & echo $! >pid' 2>said &
		trap 'kill $(cat pid)' EXIT
		until grep -q "can't stop process $(cat pid) " said; do sleep 0.05; done
		driftless lock L --no-wait true || echo held
		kill $!; wait $! || echo $?
		driftless lock L --no-wait echo free`)
	if want := "held\n143\nfree"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
