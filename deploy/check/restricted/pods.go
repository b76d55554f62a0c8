package main

import (
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// podOf returns an object's kind and name, and its pod template. The template is nil unless the object is a Pod,
// StatefulSet, Deployment, Job or CronJob.
func podOf(text []byte) (string, *corev1.PodTemplateSpec, error) {
	var object corev1.Pod
	if err := yaml.Unmarshal(text, &object); err != nil {
		return "", nil, err
	}
	name := object.Kind + " " + object.Name
	switch object.Kind {
	case "Pod":
		return name, &corev1.PodTemplateSpec{ObjectMeta: object.ObjectMeta, Spec: object.Spec}, nil
	case "StatefulSet":
		var set appsv1.StatefulSet
		err := yaml.Unmarshal(text, &set)
		return name, &set.Spec.Template, err
	case "Deployment":
		var deployment appsv1.Deployment
		err := yaml.Unmarshal(text, &deployment)
		return name, &deployment.Spec.Template, err
	case "Job":
		var job batchv1.Job
		err := yaml.Unmarshal(text, &job)
		return name, &job.Spec.Template, err
	case "CronJob":
		var job batchv1.CronJob
		err := yaml.Unmarshal(text, &job)
		return name, &job.Spec.JobTemplate.Spec.Template, err
	}
	return name, nil, nil
}
