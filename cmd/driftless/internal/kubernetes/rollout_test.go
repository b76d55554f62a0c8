package kubernetes

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

// rolloutScene makes pods and a status of one word for each server. A word has o if the pod is outdated, u if it is not
// ready, c if its container does not run, d if it is being deleted, s if the server is silent, e if it stands for
// election, l if it is a learner, j if the pod has just become ready, and x if it is a member without a pod.
func rolloutScene(scene string) ([]serverPod, *clusterview.Status) {
	var pods []serverPod
	status := &clusterview.Status{Leader: 1, Term: 7, Settled: true}
	for i, word := range strings.Fields(scene) {
		id, has := uint32(i+1), func(letters string) bool { return strings.ContainsAny(word, letters) }
		server := clusterview.Server{ID: id, Role: "follower", Part: "voter", Term: 7}
		if has("sc") {
			server.Role, server.Term = "", 0
		}
		if has("e") {
			server.Role = "pre-candidate"
		}
		if has("l") {
			server.Part = "learner"
		}
		status.Servers = append(status.Servers, server)
		if !has("x") {
			pods = append(pods, serverPod{
				id: id, name: fmt.Sprint("pod-", id), present: !has("d"), running: !has("c"),
				ready: !has("uc"), stuck: has("c"), outdated: has("o"), justReady: has("j"),
			})
		}
	}
	return pods, status
}

func rolloutDecision(pods []serverPod, status *clusterview.Status, err error) string {
	switch next, err := nextPod(pods, func() (*clusterview.Status, error) { return status, err }); {
	case err != nil:
		return "wait"
	case next == nil:
		return "done"
	default:
		return next.name
	}
}

func TestARolloutReplacesAPodOnlyIfNoOtherServerIsMissing(t *testing.T) {
	for scene, want := range map[string]string{
		"- - -":        "done",
		"o o o":        "pod-3",
		"o o -":        "pod-2",
		"o o u":        "wait",
		"o o od":       "wait",
		"ou o o":       "pod-1",
		"os o o":       "pod-1",
		"oe o o":       "pod-1",
		"oc o o":       "pod-1",
		"oc oc ou":     "pod-1",
		"u oc oc":      "pod-2",
		"c oc oc":      "wait",
		"u oc o":       "wait",
		"o o o oul":    "wait",
		"o o o ouls":   "pod-4",
		"oc o c":       "wait",
		"o o s":        "wait",
		"os ou o":      "wait",
		"- - u":        "wait",
		"o o o x":      "wait",
		"o o o xls":    "pod-3",
		"os o o o s":   "wait",
		"oc":           "pod-1",
		"o o o xs xs ": "wait",
	} {
		pods, status := rolloutScene(scene)
		if got := rolloutDecision(pods, status, nil); got != want {
			t.Errorf("%s: %s, want %s", scene, got, want)
		}
	}
}

func TestARolloutLetsClientsReturnOnlyBeforeItStopsAnotherServingPod(t *testing.T) {
	for scene, want := range map[string]string{
		"o o j":  "wait",
		"oj o o": "wait",
		"o o oj": "pod-3",
		"oc o j": "pod-1",
		"os o j": "pod-1",
		"j - -":  "done",
	} {
		pods, status := rolloutScene(scene)
		if got := rolloutDecision(pods, status, nil); got != want {
			t.Errorf("%s: got %s, want %s", scene, got, want)
		}
	}
}

func TestClientsGetSixSecondsToReturnAndAWrongClockStopsNoRollout(t *testing.T) {
	for age, want := range map[time.Duration]bool{
		-time.Hour: false, -time.Second: true, 6900 * time.Millisecond: true, 10 * time.Second: false,
	} {
		if got := isJustReady(age); got != want {
			t.Errorf("%v after the rounded time: got %t, want %t", age, got, want)
		}
	}
}

func TestARolloutWaitsForAClusterThatCantTellItsState(t *testing.T) {
	pods, status := rolloutScene("o o o")
	leaderless, changing := *status, *status
	leaderless.Leader, changing.Settled = 0, false
	for _, got := range []string{
		rolloutDecision(pods, nil, errors.New("no answer")), rolloutDecision(pods, &leaderless, nil), rolloutDecision(pods, &changing, nil),
	} {
		if got != "wait" {
			t.Errorf("%s, want wait", got)
		}
	}
}
