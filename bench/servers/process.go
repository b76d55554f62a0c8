package servers

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/metrics"
	"strconv"
	"sync/atomic"
	"time"
)

// A process is one node of a system. It can be started again after it has ended.
type process struct {
	program   string
	arguments []string
	variables []string
	command   *exec.Cmd
	id        atomic.Int64   // read during restarts, too
	questions io.WriteCloser // the process ends when this is closed, or we are gone
	answers   *bufio.Reader
}

func (p *process) start() error {
	p.command = exec.Command(p.program, p.arguments...)
	p.command.Stderr, p.command.Env = os.Stderr, append(os.Environ(), p.variables...)
	answers, err := p.command.StdoutPipe()
	if err != nil {
		return err
	}
	p.answers = bufio.NewReader(answers)
	if p.questions, err = p.command.StdinPipe(); err != nil {
		return err
	}
	if err := p.command.Start(); err != nil {
		return err
	}
	p.id.Store(int64(p.command.Process.Pid))
	return nil
}

// stop ends the process in good order.
func (p *process) stop() error {
	err := p.questions.Close()
	late := time.AfterFunc(timeout, func() { _ = p.command.Process.Kill() })
	defer late.Stop()
	return errors.Join(err, p.command.Wait())
}

// kill ends the process at once.
func (p *process) kill() error {
	err := p.command.Process.Kill()
	_ = p.command.Wait() // it says that the process was killed
	return err
}

// collections asks the process how often its garbage was collected, and how many bytes of its heap were
// in use then.
func (p *process) collections() (count int, live int64, err error) {
	err = p.ask("", &count, &live)
	return count, live, err
}

// ask sends the process a line, and reads the numbers of its answer.
func (p *process) ask(question string, answer ...any) error {
	if _, err := fmt.Fprintln(p.questions, question); err != nil {
		return err
	}
	_, err := fmt.Fscanln(p.answers, answer...)
	return err
}

// reply is the other side of ask. It returns when there are no more questions.
func reply(questions io.Reader, answers io.Writer, answer func(question string) (string, error)) error {
	for lines := bufio.NewScanner(questions); lines.Scan(); {
		text, err := answer(lines.Text())
		if err == nil {
			_, err = fmt.Fprintln(answers, text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// countCollections answers collections. To read these figures collects no garbage.
func countCollections(string) (string, error) {
	samples := []metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	return fmt.Sprint(samples[0].Value.Uint64(), " ", samples[1].Value.Uint64()), nil
}

// processorTime is what the process has used so far, as Linux counts it, in hundredths of seconds.
func (p *process) processorTime() (time.Duration, error) {
	line, err := os.ReadFile(p.file("stat"))
	if err != nil {
		return 0, err
	}
	total := time.Duration(0)
	for _, field := range bytes.Fields(line[bytes.LastIndexByte(line, ')')+1:])[11:13] { // of user, and of system
		ticks, err := strconv.Atoi(string(field))
		if err != nil {
			return 0, err
		}
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total, nil
}

// memory is a line of what Linux says of the process's memory, in bytes.
func (p *process) memory(name string) (int64, error) {
	status, err := os.ReadFile(p.file("status"))
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(status) {
		if value, is := bytes.CutPrefix(line, []byte(name+":")); is {
			kilobytes, err := strconv.ParseInt(string(bytes.Fields(value)[0]), 10, 64)
			return kilobytes << 10, err
		}
	}
	return 0, fmt.Errorf("there is no %s in /proc of a process", name)
}

// resetPeakMemory has VmHWM begin again with what is resident now.
func (p *process) resetPeakMemory() error { return os.WriteFile(p.file("clear_refs"), []byte("5"), 0) }

func (p *process) file(name string) string {
	return fmt.Sprintf("/proc/%d/%s", p.id.Load(), name)
}
