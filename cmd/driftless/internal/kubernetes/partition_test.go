package kubernetes

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

// statefulSetScene makes a StatefulSet of words: OnDelete or a partition, "behind" if the current revision is not the
// newest, and annotations as NAME=VALUE.
func statefulSetScene(scene string) *statefulSet {
	var set statefulSet
	set.Metadata.Annotations = map[string]string{}
	set.Status.CurrentRevision, set.Status.UpdateRevision = "new", "new"
	for word := range strings.FieldsSeq(scene) {
		name, value, annotation := strings.Cut(word, "=")
		switch partition, err := strconv.ParseUint(word, 10, 32); {
		case err == nil:
			set.Spec.UpdateStrategy.RollingUpdate = &struct{ Partition uint32 }{uint32(partition)}
		case annotation:
			set.Metadata.Annotations["driftless/"+name] = value
		case word == "behind":
			set.Status.CurrentRevision = "old"
		default:
			set.Spec.UpdateStrategy.Type = word
		}
	}
	return &set
}

func describeRolloutAction(action rolloutAction, err error) string {
	switch {
	case action.replace != nil:
		return action.replace.name
	case action.change != nil && action.change.currentRevision != "":
		return "revision " + action.change.currentRevision
	case action.change != nil:
		return fmt.Sprintf("partition %d, saved %d", action.change.partition, action.change.savedPartition)
	case errors.As(err, new(stuckError)):
		return "stuck"
	case err != nil:
		return "wait"
	}
	return "nothing"
}

// expectRolloutActions takes rows of a StatefulSet, its pods and the action.
func expectRolloutActions(t *testing.T, rows [][3]string) {
	t.Helper()
	for _, row := range rows {
		pods, status := rolloutScene(row[1])
		ask := func() (*clusterview.Status, error) { return status, nil }
		if got := describeRolloutAction(nextAction("", statefulSetScene(row[0]), pods, ask)); got != row[2] {
			t.Errorf("%s with the pods %s: %s, want %s", row[0], row[1], got, row[2])
		}
	}
}

func TestAPodIsReplacedOnlyIfItWouldReturnWithTheNewRevision(t *testing.T) {
	expectRolloutActions(t, [][3]string{
		{"1000 behind", "o o o", "revision new"},
		{"1000", "o o o", "pod-3"},
		{"1000", "- - -", "nothing"},
		{"OnDelete behind", "o o o", "pod-3"},
	})
}

func TestTheRolloutOfAnEarlierUpgradeReplacesNothingAndIsNeverComplete(t *testing.T) {
	expectRolloutActions(t, [][3]string{
		{"1000 rollout=later", "o o o", "wait"},
		{"1000 rollout=later", "- - -", "wait"},
		{"1000 rollout=later partition=2", "- - o", "wait"},
		{"1000 rollout=later behind", "o o o", "revision new"},
		{"1000 rollout=later", "o o c", "stuck"},
	})
}

func TestASavedPartitionIsRestoredOnlyIfNoOtherServerIsMissing(t *testing.T) {
	expectRolloutActions(t, [][3]string{
		{"1000 behind partition=2", "- - o", "partition 2, saved 2"},
		{"1000 behind partition=2", "- - oc", "partition 2, saved 2"},
		{"1000 behind partition=2", "s - o", "wait"},
		{"1000 behind partition=1", "- os o", "wait"},
		{"1000 behind partition=2", "- - -", "nothing"},
	})
}

func TestARolloutOnlyFollowsWhileAnOperatorsPartitionIsInForce(t *testing.T) {
	expectRolloutActions(t, [][3]string{
		{"2", "- - -", "partition 2, saved 2"},
		{"2 behind partition=2", "- - o", "wait"},
		{"2 behind partition=2", "- - -", "nothing"},
		{"0 behind partition=2", "o o -", "wait"},
		{"0 partition=2", "- - -", "partition 0, saved 0"},
		{"RollingUpdate", "- - u", "wait"},
		{"RollingUpdate", "- - -", "nothing"},
	})
}

func TestAnUpgradeBeginsByMakingWayForTheChartsPartition(t *testing.T) {
	for scene, want := range map[string]string{
		"2":                "partition 1000, saved 2",
		"0 partition=2":    "partition 0, saved 0",
		"1000 partition=2": "nothing",
		"OnDelete behind":  "revision new",
		"OnDelete":         "nothing",
	} {
		if got := describeRolloutAction(rolloutAction{change: statefulSetScene(scene).beforeHolding()}, nil); got != want {
			t.Errorf("%s: %s, want %s", scene, got, want)
		}
	}
}

func TestBothTheChartsValueAndAPartitionKeepServers(t *testing.T) {
	for scene, want := range map[string]uint32{
		"1000 keep=words": 0, "1000 keep-first=2": 2, "OnDelete keep=2": 2, "1000 keep-first=1 partition=2": 2, "1 partition=2": 1,
	} {
		if got, err := statefulSetScene(scene).kept(); got != want || err != nil {
			t.Errorf("%s: %d, %v, want %d", scene, got, err, want)
		}
	}
}
