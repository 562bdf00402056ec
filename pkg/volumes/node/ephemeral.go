package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/health"
)

// alertsAnnotation is false on a pod whose owner wants no alerts about it.
const alertsAnnotation = "kelp.io/alerts"

// reportEphemeral warns of data that applications write to a VOLUME of their image, and that will not last.
// If it cannot look, the last report stays: other components report a runtime or an API that is down.
func (m Machine) reportEphemeral(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	problems, err := m.findEphemeral(limited)
	if err == nil {
		health.Report(ctx, health.VolumeEphemeral, errors.Join(problems...))
	}
}

func (m Machine) findEphemeral(ctx context.Context) ([]error, error) {
	containers, err := listImageVolumes(ctx, m.Paths.ContainerdSocket)
	if err != nil || len(containers) == 0 {
		return nil, err
	}
	client, err := m.API()
	if err != nil {
		return nil, err
	}
	pods, err := client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + m.Name, ResourceVersion: "0"})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	return problemsOfEphemeral(pods.Items, containers), nil
}

// problemsOfEphemeral returns at most one warning for each workload. Pods of Jobs are meant to go.
func problemsOfEphemeral(pods []corev1.Pod, containers []imageVolumes) (problems []error) {
	reported := map[string]bool{}
	for i := range pods {
		p := &pods[i]
		wanted, err := strconv.ParseBool(p.Annotations[alertsAnnotation])
		silenced := err == nil && !wanted
		if silenced || p.Spec.RestartPolicy != corev1.RestartPolicyAlways {
			continue
		}
		workload := workloadOf(p)
		for _, c := range containers {
			if c.pod != p.UID || reported[workload] {
				continue
			}
			path, why := c.unkept(p)
			if path == "" {
				continue
			}
			reported[workload] = true
			problems = append(problems, health.Problem{
				Code: health.VolumeEphemeral, Object: workload,
				Cause:  fmt.Sprintf("%s writes to %q, which %s", workload, path, why),
				Remedy: fmt.Sprintf(`save that data first, for example with a dump; then mount a claim at %q. If it may be lost, give the template of the pods the annotation %s: "false"`, path, alertsAnnotation),
			})
		}
	}
	return problems
}

// workloadOf returns the namespace and the name of the workload of a pod, which outlast a rollout.
func workloadOf(p *corev1.Pod) string {
	owner := metav1.GetControllerOfNoCopy(p)
	if owner == nil || owner.Kind == "Node" {
		return p.Namespace + "/" + p.Name
	}
	return p.Namespace + "/" + strings.TrimSuffix(owner.Name, "-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
}
