package soak

import (
	"fmt"
	"slices"
	"time"
)

// epochTime limits an epoch during a long pause, because its history stays in memory.
const epochTime = 30 * time.Second

// possibleSteps returns the steps that are wanted and that this machine can do, and notes the reason for the others.
func (r *run) possibleSteps() (possible []step, err error) {
	skipped, obstacles := r.report.Skipped, r.obstacles()
	skipped["wall_clock"] = "it can't be stepped for one process, and the machine's is never changed"
	if r.From == "" {
		skipped[upgrade.name] = "--from names no older program"
	}
	for _, s := range steps {
		for need, obstacle := range obstacles {
			if s.has(need) && obstacle != nil {
				skipped[s.name] = obstacle.Error()
			}
		}
		switch {
		case len(r.Only) > 0 && !slices.Contains(r.Only, s.name):
			skipped[s.name] = "--only leaves it out"
		case skipped[s.name] == "":
			possible = append(possible, s)
		case r.Complete:
			return nil, fmt.Errorf("--complete requires the step %s, which this machine can't run: %s", s.name, skipped[s.name])
		}
	}
	return possible, nil
}

// performSteps performs rounds of all possible steps until the run is over. After a fifth of the time, one server is no
// longer restarted, so that a leak has time to show.
func (r *run) performSteps(possible []step) {
	isEarly := func() bool { return time.Since(r.began) < r.For/5 }
	round := r.shuffle(possible, true)
	if r.From != "" {
		round = slices.Insert(round, 0, upgrade)
	}
	for ; !r.isOver(possible); round = round[1:] {
		if len(round) == 0 {
			round = r.shuffle(possible, isEarly())
		}
		r.early = round[0].has(restartsAll) || isEarly()
		r.perform(&round[0], r.Every)
	}
	r.perform(&idle, r.For-time.Since(r.began))
}

// shuffle returns a round of steps in random order. The steps that restart all servers come first or are left out, so that
// one server can live through the rest of the round.
func (r *run) shuffle(possible []step, withRestarts bool) []step {
	var first, rest []step
	for _, i := range r.random.Perm(len(possible)) {
		switch s := possible[i]; {
		case !s.has(restartsAll):
			rest = append(rest, s)
		case withRestarts:
			first = append(first, s)
		}
	}
	if len(first)+len(rest) == 0 {
		return []step{idle}
	}
	return append(first, rest...)
}

func (r *run) isOver(possible []step) bool {
	isDue := func(s step) bool { return r.report.Steps[s.name] == 0 }
	if r.Complete && (slices.ContainsFunc(possible, isDue) || len(r.Only) == 0 && !r.longest.canBeJudged()) {
		return false
	}
	return time.Since(r.began)+r.Every >= r.For
}

// perform does a step after a pause, checks the cluster, and writes a line of the calendar.
func (r *run) perform(s *step, pause time.Duration) {
	for ; pause > epochTime; pause -= epochTime {
		r.sleep(epochTime)
		r.checkpoint()
	}
	r.sleep(pause)
	r.processes.Logs.Clear()
	n, roles, detail := r.choose(s)
	entry := Entry{Second: int(time.Since(r.began).Seconds()), Step: s.name, Detail: "not completed: " + detail}
	defer func() {
		entry.ClientImpact = r.clients.takeImpact()
		r.report.record(&entry)
		entry.writeText(r.Calendar)
	}()
	if len(roles) == 0 {
		s.do(r, n)
	}
	for _, leads := range roles {
		r.setRole(n, leads)
		s.do(r, n)
	}
	r.check()
	entry.Detail = detail
	r.report.Steps[s.name]++
}
