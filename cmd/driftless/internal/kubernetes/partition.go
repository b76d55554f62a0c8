package kubernetes

import (
	"cmp"
	"fmt"
	"strconv"
)

// Kubernetes must not replace the servers' pods by itself. The strategy OnDelete says so, but 'kubectl rollout status'
// refuses it, and it allows no partition. So the chart's StatefulSet is RollingUpdate and "held": its partition is
// above all pods.
//
// Below the partition Kubernetes creates pods from status.currentRevision. The rollout advances that to the newest
// revision, and a held StatefulSet then behaves as with OnDelete. Lowering the partition step by step would instead
// change a field that Helm and Argo CD own, fix the order of the pods, and bypass the disruption budget.
//
// An operator may set another partition, and it then has Kubernetes' usual meaning. An upgrade would overwrite it, so
// it is saved in an annotation, and restored once the first pod can safely be replaced.

const (
	// heldPartition is also in the chart's _names.tpl.
	heldPartition       = 1000
	partitionAnnotation = "driftless/partition"
	// keepAnnotation holds the number of servers, counted from the first, whose pods are not replaced. It is part of
	// the StatefulSet so that it changes together with the pods' template. The strategy OnDelete has an annotation of
	// its own, because the previous release's chart writes that name and its controller reads it.
	keepAnnotation         = "driftless/keep-first"
	onDeleteKeepAnnotation = "driftless/keep"
	// rolloutAnnotation names the one rollout that may replace pods. Its pod has the same value in rolloutVariable.
	rolloutAnnotation = "driftless/rollout"
	rolloutVariable   = "ROLLOUT"
)

// A statefulSet holds the fields that a rollout needs.
type statefulSet struct {
	Metadata struct {
		Name, ResourceVersion string
		Generation            int64
		Annotations           map[string]string
	}
	Spec struct {
		Replicas       uint32
		UpdateStrategy struct {
			Type          string
			RollingUpdate *struct{ Partition uint32 }
		}
	}
	Status struct {
		ObservedGeneration              int64
		CurrentRevision, UpdateRevision string
	}
}

// A statefulSetChange is one write to a StatefulSet. It sets the current revision if currentRevision is not empty, and
// otherwise both the partition and the saved partition.
type statefulSetChange struct {
	currentRevision string
	// A partition of 0 is removed. That means the same to Kubernetes, and leaves the field without an owner for
	// server-side apply to conflict with.
	partition, savedPartition uint32
}

func (s *statefulSet) onDelete() bool { return s.Spec.UpdateStrategy.Type == "OnDelete" }
func (s *statefulSet) held() bool     { return s.partition() == heldPartition }

func (s *statefulSet) partition() uint32 {
	if rolling := s.Spec.UpdateStrategy.RollingUpdate; rolling != nil {
		return rolling.Partition
	}
	return 0
}

func (s *statefulSet) savedPartition() uint32 {
	saved, _ := strconv.ParseUint(s.Metadata.Annotations[partitionAnnotation], 10, 32) // only this program writes it
	return uint32(saved)
}

// operatorsPartition returns the partition that an operator has set, whether it is in force or saved, or else 0.
func (s *statefulSet) operatorsPartition() uint32 {
	if s.held() {
		return s.savedPartition()
	}
	return s.partition()
}

// kept returns the number of servers, from the first on, that stay as they are.
func (s *statefulSet) kept() (uint32, error) {
	name := keepAnnotation
	if s.onDelete() {
		name = onDeleteKeepAnnotation
	}
	keep, err := strconv.ParseUint(cmp.Or(s.Metadata.Annotations[name], "0"), 10, 32)
	if err != nil {
		return 0, fmt.Errorf("the annotation %s must be a number of servers: %w", name, err)
	}
	return max(uint32(keep), s.operatorsPartition()), nil
}

// advanceRevision returns the change after which new pods get the newest revision, or nil if no change is needed. It
// also returns nil if an operator has set a partition, because the pods below it must keep the old revision.
func (s *statefulSet) advanceRevision() *statefulSetChange {
	if s.Status.CurrentRevision == s.Status.UpdateRevision || s.operatorsPartition() > 0 {
		return nil
	}
	return &statefulSetChange{currentRevision: s.Status.UpdateRevision}
}

// beforeHolding returns the change after which the chart's held StatefulSet can be applied over this one, or nil.
func (s *statefulSet) beforeHolding() *statefulSetChange {
	switch {
	case s.held():
		return nil
	case s.onDelete(): // Under OnDelete, Kubernetes has not advanced the current revision since the installation.
		return s.advanceRevision()
	case s.partition() > 0:
		return &statefulSetChange{partition: heldPartition, savedPartition: s.partition()}
	default:
		return &statefulSetChange{}
	}
}

// followOperator returns the change that readies a StatefulSet with an operator's partition for an upgrade without
// hooks, or nil.
func (s *statefulSet) followOperator() *statefulSetChange {
	zeroIsSet := s.Spec.UpdateStrategy.RollingUpdate != nil && s.partition() == 0
	// Without any partition Kubernetes may create a pod from the old revision, so a 0 stays until the update is over.
	if zeroIsSet && s.Status.CurrentRevision == s.Status.UpdateRevision || !zeroIsSet && s.partition() != s.savedPartition() {
		return &statefulSetChange{partition: s.partition(), savedPartition: s.partition()}
	}
	return nil
}
