//go:build slow

package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// jobScripts are what jobs are made of. Their loops end with the test's folder, so that a failure leaves no process.
var jobScripts = map[string]string{
	"await": `until [ -e "$1" ]; do [ -e await ] || exit 1; sleep 0.05; done`,
	// It takes time to clean up, and then refuses to end. The file "alive" is locked for as long as it runs.
	"stubborn": `exec 9>alive; flock 9; trap 'sleep 0.1; touch clean' TERM; trap '' INT
		touch up; while [ -e await ]; do sleep 0.05; done`,
	// It logs signals to the file $1, until the file "end" exists.
	"listen": `for s in HUP INT USR1 USR2 TERM; do trap "echo $s >>$1" $s; done
		touch $1.up; while [ -e await ] && [ ! -e end ]; do sleep 0.05; done; exit 0`,
}

// hidingPlaces are ways to start a program in the background.
var hidingPlaces = map[string]string{
	"child":       "%s &",
	"other group": "timeout 600 %s &",
	"job control": `bash -c "set -m; %s & wait" &`,
	"setsid":      "setsid %s &",
	"double fork": "(setsid %s &);",
}

func (u *user) writeScript(name, body string) {
	u.Helper()
	if err := os.WriteFile(filepath.Join(u.home, name), []byte(body+"\n"), 0o600); err != nil {
		u.Fatal(err)
	}
}

// text returns a file's text, which is empty if the file is missing.
func (u *user) text(name string) string {
	text, _ := os.ReadFile(filepath.Join(u.home, name))
	return strings.TrimSpace(string(text))
}

func newJobUser(t *testing.T) *user {
	t.Helper()
	u := newUser(t)
	u.startSingleServer()
	for name, body := range jobScripts {
		u.writeScript(name, body)
	}
	return u
}

func TestAHiddenProcessGetsItsGraceAndEndsBeforeTheNextHolderRuns(t *testing.T) {
	for _, c := range []struct{ name, shell, place, action string }{
		{"first ends", "sh", "double fork", "touch end"},
		{"first ends", "bash", "other group", "touch end"},
		{"SIGTERM", "sh", "job control", "kill $!"},
		{"SIGTERM", "bash", "double fork", "kill $!"},
		{"SIGINT", "sh", "setsid", "kill -INT $!"},
		{"SIGUSR1", "bash", "child", "kill -USR1 $!"},
		{"SIGKILL", "sh", "other group", "kill -9 $!"},
		{"SIGKILL", "bash", "double fork", "kill -9 $!"},
		{"SIGKILL to the group", "bash", "setsid", "kill -9 -$!"},
		{"SIGSTOP", "sh", "double fork", "kill -STOP $!"},
		{"SIGKILL to the supervisor", "bash", "double fork", "kill -9 $(cat parent)"},
	} {
		t.Run(c.name+", "+c.shell+", "+c.place, func(t *testing.T) {
			t.Parallel()
			u := newJobUser(t)
			hide := fmt.Sprintf(hidingPlaces[c.place], c.shell+" stubborn")
			u.writeScript("job", "echo $PPID >parent; "+hide+" sh await end")
			got := u.shell(`setsid driftless lock L --ttl 5s -- ` + c.shell + ` job >&2 &
				trap 'kill -CONT $! || true; wait' EXIT
				sh await up; ` + c.action + `
				driftless lock L -- sh -c 'flock -n alive echo ended; ls clean'`)
			if want := "ended\nclean"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestAReloadSignalReachesOnlyTheFirstProcess(t *testing.T) {
	for signal, shell := range map[string]string{"HUP": "bash", "USR1": "sh", "USR2": "bash"} {
		t.Run(signal, func(t *testing.T) {
			t.Parallel()
			got := newJobUser(t).shell(fmt.Sprintf(`touch worker
				env --default-signal driftless lock L -- sh -c '%[1]s listen worker & exec %[1]s listen first' &
				sh await first.up; sh await worker.up; kill -%[2]s $!; sh await first; touch end; wait
				grep %[2]s first worker`, shell, signal))
			if want := "first:" + signal; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestALockFitsIntoAScript(t *testing.T) {
	const waiter = `driftless put L x >&2; driftless lock L -- sh -c 'driftless get k' 2>said &
		until grep -q 'no time to live' said; do sleep 0.05; done;`
	const other = "{ driftless put k v; driftless context add other $UNUSED; } >&2;"
	for name, c := range map[string]struct{ script, want string }{
		"descriptors":  {`driftless lock L -- sh -c 'echo a >&3; echo b >&4' 3>&1 4>&1`, "a\nb"},
		"no socket":    {`driftless lock L -- sh -c 'ls -l /proc/$$/fd' | grep -c socket: || true`, "0"},
		"late log":     {`driftless lock L -- bash -c 'exec > >(sleep 0.1; cat >log); echo last'; cat log`, "last"},
		"nohup":        {`nohup driftless lock L -- sh -c 'kill -HUP $PPID $$; echo runs'`, "runs"},
		"no program":   {`echo x >bad; chmod +x bad; driftless lock L -- ./bad || echo $?`, "2"},
		"long job":     {`driftless lock L --ttl 3s -- sh -c 'sleep 4; echo runs'`, "runs"},
		"timeout":      {`driftless put L x >&2; driftless lock L --timeout 1s -- true || echo $?`, "4"},
		"waiter, TERM": {waiter + `kill $!; wait $! || echo $?`, "143"},
		"waiter, INT":  {waiter + `kill -INT $!; wait $! || echo $?`, "130"},
		"proxy":        {`driftless lock L --proxy none -- printenv DRIFTLESS_PROXY`, "none"},
		"context":      {other + `driftless lock L --context one -- driftless get k`, "v"},

		"context changes during the wait": {waiter + other + `driftless del L --context one >&2; wait`, "v"},
		"foreign child": {
			`sh -c '{ sh await end; echo lives; } & exec driftless lock L -- sh -c "kill -9 \$PPID"' || touch end`, "lives",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newJobUser(t)
			if got := u.shell("UNUSED=" + addressOf(u.port+299) + "\n" + c.script); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// typeAtShell types at an interactive bash, in which $D is this program. A step "<NAME" waits for a file instead.
func (u *user) typeAtShell(steps []string) {
	u.Helper()
	program, _ := filepath.Abs(os.Args[0])
	c := exec.Command("env", "--default-signal", "sh", "-c", "exec bash --norc --noediting -i >&0 2>&0")
	// The file "stopped" appears at the first prompt after Ctrl-Z, and "interrupted" at that after Ctrl-C.
	c.Dir, c.Env = u.home, append(u.command().Env, "D="+program, "HISTFILE=",
		"PROMPT_COMMAND=case $? in 148) : >stopped;; 130) : >interrupted;; esac")
	var reader sync.WaitGroup
	u.Cleanup(reader.Wait)
	window := u.attachTerminal(c)
	u.startInSession(c)
	reader.Go(func() { _, _ = io.Copy(u.Output(), window) })
	for _, step := range steps {
		if name, is := strings.CutPrefix(step, "<"); is {
			u.until(name+" exists", func() bool { _, err := os.Stat(filepath.Join(u.home, name)); return err == nil })
		} else if _, err := window.WriteString(step); err != nil {
			u.Fatal(err)
		}
	}
}

func TestAJobObeysItsTerminal(t *testing.T) {
	const (
		ctrlC, ctrlZ = "\x03", "\x1a"
		lock         = `"$D" lock L -- `
		ask          = lock + `sh -c ': >up; read a </dev/tty; echo $a'`
		loop         = ` -c 'for i in 1 2; do ` + lock + `sh -c "echo $i >>got; : >up; exec sleep 30"; done'` + "\n"
		hidden       = `"$D" lock L --ttl 5s -- sh -c 'setsid sh stubborn 2>/dev/null & wait'` + "\n"
		next         = lock + "flock -n alive ls clean >got\n"
		listen       = lock + "sh listen got"
		endLater     = "{ sh await got; sleep 0.5; touch end; } &\n" // A second signal would arrive in that time.
	)
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"prompt in a pipe":         {[]string{ask + " | tee got\n", "<up", "yes\n"}, "yes"},
		"prompt in a substitution": {[]string{"echo $(" + ask + " </dev/null) >got\n", "<up", "yes\n"}, "yes"},
		"Ctrl-C ends bash":         {[]string{"bash" + loop, "<up", ctrlC, "<interrupted"}, "1"},
		"Ctrl-C ends sh":           {[]string{"sh" + loop, "<up", ctrlC, "<interrupted"}, "1"},
		"Ctrl-C arrives once":      {[]string{endLater, listen + "\n", "<got.up", ctrlC, "<end"}, "INT"},
		"kill -INT arrives":        {[]string{endLater, listen + " &\n", "<got.up", "kill -INT $!; wait\n"}, "INT"},
		"Ctrl-Z and fg":            {[]string{ask + " >got\n", "<up", ctrlZ, "<stopped", "fg\nyes\n"}, "yes"},
		"Ctrl-Z for too long":      {[]string{hidden, "<up", ctrlZ, "<stopped", next, "fg; echo $? >>got\n"}, "clean\n5"},
		"kill -9 %1":               {[]string{hidden, "<up", ctrlZ, "<stopped", "kill -9 %1\n", next}, "clean"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newJobUser(t)
			u.typeAtShell(append(c.steps, "touch finished\n", "<finished"))
			if got := u.text("got"); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
