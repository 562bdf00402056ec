package main

import (
	"context"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const startedPods = 40

// readIdle measures an idle server, the start of 40 pods, and the idle server with these pods.
func (m *subject) readIdle(ctx context.Context) ([]reading, error) {
	if err := m.start(ctx, m.settle*3/4); err != nil {
		return nil, err
	}
	empty, err := m.watchIdle(ctx)
	if err != nil {
		return nil, err
	}
	seconds, cpu, err := m.startPods(ctx)
	if err != nil {
		return nil, err
	}
	if err := m.checkRuntime(ctx, startedPods); err != nil {
		return nil, err
	}
	if err := pause(ctx, m.settle/4); err != nil {
		return nil, err
	}
	full, err := m.watchIdle(ctx)
	return []reading{
		{"start of 40 pods: CPU time, s", cpu},
		{"start of 40 pods: until all are Ready, s", seconds},
		{"idle: CPU of kelp, % of a core", empty.Daemons.CPU},
		{"idle: anonymous memory of kelp, MB", empty.Daemons.Anonymous},
		{"40 idle pods: CPU of all, % of a core", full.all().CPU},
		{"40 idle pods: anonymous memory of all, MB", full.all().Anonymous},
	}, err
}

// startPods returns the seconds from the creation of a Deployment until its pods are ready, and the CPU
// time of the host meanwhile.
func (m *subject) startPods(ctx context.Context) (seconds, cpu float64, err error) {
	labels := map[string]string{"app": "forty"}
	spec := webPod()
	spec.Containers[0].Args = []string{"serve", "8080"}
	before, err := m.host.CPUTime()
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	deployments := m.client.AppsV1().Deployments("default")
	_, err = deployments.Create(ctx, &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Name: "forty"},
		Spec: appsv1.DeploymentSpec{
			Replicas: new(int32(startedPods)),
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: spec},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return 0, 0, fmt.Errorf("create 40 pods: %w", err)
	}
	seconds, err = since(ctx, began, "40 pods are ready", func(ctx context.Context) error {
		d, err := deployments.Get(ctx, "forty", metav1.GetOptions{})
		if err == nil && d.Status.ReadyReplicas < startedPods {
			return fmt.Errorf("%d are", d.Status.ReadyReplicas)
		}
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	after, err := m.host.CPUTime()
	return seconds, (after - before).Seconds(), err
}

// checkRuntime returns an error unless crun runs all containers of the host, and at least these pods.
func (m *subject) checkRuntime(ctx context.Context, pods int) error {
	found, err := m.host.CountContainers(ctx)
	if err != nil {
		return err
	}
	return checkOnlyCrun(found, pods)
}

func checkOnlyCrun(found hosts.Containers, pods int) error {
	if found.Crun < pods || found.Runc > 0 {
		return fmt.Errorf("crun must run all %d pods, but runc runs %d containers and crun runs %d", pods, found.Runc, found.Crun)
	}
	return nil
}
