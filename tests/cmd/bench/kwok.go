package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	nodeutil "k8s.io/component-helpers/node/util"
)

const (
	kwokModule = "scripts/modules/kwok"
	// kwokDir is the directory of kwok on the host.
	kwokDir = "/var/lib/kelp/kwok"
	// fakeLabel is a label and a taint of fake nodes.
	fakeLabel = "example.test/fake"
	// appLabel is a label of the pods with the number of their Deployment.
	appLabel = "app"
	// podsInDeployment is the number of replicas of each Deployment.
	podsInDeployment = 100
	// parallelCreates is the number of concurrent requests that create objects.
	parallelCreates = 8
)

// kwokStages are the files of kwok's module that describe how nodes and pods behave.
var kwokStages = []string{"node/fast/node-initialize", "node/heartbeat-with-lease/node-heartbeat-with-lease", "pod/fast/pod-ready", "pod/fast/pod-complete", "pod/fast/pod-delete"}

// kwokOptions lets fake nodes renew their leases independently, as kubelets do. With the default of
// four workers, slow responses would make most of 1,000 nodes miss their renewal.
const kwokOptions = `apiVersion: config.kwok.x-k8s.io/v1alpha1
kind: KwokConfiguration
options: {nodeLeaseParallelism: 100, nodePlayStageParallelism: 16, podPlayStageParallelism: 32}
`

// buildKwok builds kwok, and returns the path of the program and the text of its stages.
func buildKwok(ctx context.Context) (program, stages string, err error) {
	program, err = filepath.Abs(".build/kwok")
	if err != nil {
		return "", "", fmt.Errorf("get directory of programs: %w", err)
	}
	build := exec.CommandContext(ctx, "go", "build", "-C", kwokModule, "-ldflags=-s -w", "-o", program, "sigs.k8s.io/kwok/cmd/kwok")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", "", fmt.Errorf("build kwok: %w: %s", err, out)
	}
	dir, err := exec.CommandContext(ctx, "go", "list", "-C", kwokModule, "-m", "-f", "{{.Dir}}", "sigs.k8s.io/kwok").Output()
	if err != nil {
		return "", "", fmt.Errorf("find module of kwok: %w", err)
	}
	for _, name := range kwokStages {
		text, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(dir)), "kustomize/stage", name+".yaml"))
		if err != nil {
			return "", "", fmt.Errorf("read stage of kwok: %w", err)
		}
		stages += string(text) + "\n---\n"
	}
	return program, stages, nil
}

// startKwok starts kwok on the host, with the credentials of the administrator: kelp accepts the
// status of a node only from its own machine or an administrator.
func (m *subject) startKwok(ctx context.Context) error {
	program, stages, err := buildKwok(ctx)
	if err != nil {
		return err
	}
	if err := m.host.CopyIn(ctx, program, kwokDir+"/kwok"); err != nil {
		return err
	}
	if err := m.host.WriteFile(ctx, kwokDir+"/stages.yaml", stages+kwokOptions); err != nil {
		return err
	}
	_, err = m.host.Run(ctx, "systemd-run", "--quiet", "--unit=kwok", "--property=Restart=on-failure", "--property=RestartSec=1", "--setenv=HOME=/root",
		kwokDir+"/kwok", "--v=WARN", "--config="+kwokDir+"/stages.yaml", "--kubeconfig="+kubeconfigPath,
		"--manage-nodes-with-label-selector="+fakeLabel, "--node-lease-duration-seconds=40")
	return err
}

// createNodes creates fake nodes and waits until they are ready. The port of their kubelets can be 0.
func (m *subject) createNodes(ctx context.Context, count int, kubeletPort int32) error {
	creating, inner := errgroup.WithContext(ctx)
	creating.SetLimit(parallelCreates)
	for i := range count {
		creating.Go(func() error {
			_, err := m.client.CoreV1().Nodes().Create(inner, fakeNode(i, kubeletPort), metav1.CreateOptions{})
			return err
		})
	}
	if err := creating.Wait(); err != nil {
		return fmt.Errorf("create nodes: %w", err)
	}
	return progress(ctx, "nodes are ready", count, func(ctx context.Context) (int, error) {
		list, err := m.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: fakeLabel, ResourceVersion: "0"})
		if err != nil {
			return 0, err
		}
		ready := 0
		for _, n := range list.Items {
			if _, c := nodeutil.GetNodeCondition(&n.Status, corev1.NodeReady); c != nil && c.Status == corev1.ConditionTrue && n.Spec.PodCIDR != "" {
				ready++
			}
		}
		return ready, nil
	})
}

func fakeName(number int) string    { return fmt.Sprintf("fake-%04d", number) }
func fakeAddress(number int) string { return fmt.Sprintf("10.99.%d.%d", number/250, 1+number%250) }

// fakeNode returns a Node as a kubelet registers it, with a list of images. Only pods of this
// benchmark tolerate its taint.
func fakeNode(number int, kubeletPort int32) *corev1.Node {
	name := fakeName(number)
	capacity := corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("32"), corev1.ResourceMemory: resource.MustParse("256Gi"),
		corev1.ResourceEphemeralStorage: resource.MustParse("1Ti"), corev1.ResourcePods: resource.MustParse("110"),
	}
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{
			fakeLabel: "", corev1.LabelHostname: name, corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64",
		}},
		Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: fakeLabel, Effect: corev1.TaintEffectNoSchedule}}},
		Status: corev1.NodeStatus{
			Capacity: capacity, Allocatable: capacity,
			DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: kubeletPort}},
			Addresses: []corev1.NodeAddress{
				{Type: corev1.NodeInternalIP, Address: fakeAddress(number)}, {Type: corev1.NodeHostName, Address: name},
			},
		},
	}
	for i := range 30 {
		n.Status.Images = append(n.Status.Images, corev1.ContainerImage{
			Names: []string{fmt.Sprintf("registry.example.test/team/application-%d@sha256:%064x", i, i), fmt.Sprintf("registry.example.test/team/application-%d:v1.2.3", i)}, SizeBytes: 100e6,
		})
	}
	return n
}

// createPods creates Deployments for the fake nodes with this number of pods.
func (m *subject) createPods(ctx context.Context, count int) error {
	for i := 0; i*podsInDeployment < count; i++ {
		replicas := int32(min(podsInDeployment, count-i*podsInDeployment))
		labels := map[string]string{appLabel: fmt.Sprint(i)}
		if _, err := m.client.AppsV1().Deployments("default").Create(ctx, &appsv1.Deployment{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("load-%d", i), Labels: map[string]string{fakeLabel: ""}},
			Spec: appsv1.DeploymentSpec{
				Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
				Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{
					NodeSelector: map[string]string{fakeLabel: ""},
					Tolerations:  []corev1.Toleration{{Key: fakeLabel, Operator: corev1.TolerationOpExists}},
					Containers: []corev1.Container{{Name: "web", Image: webImage, Resources: corev1.ResourceRequirements{
						Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("100Mi")},
					}}},
				}},
			},
		}, metav1.CreateOptions{}); err != nil {
			return fmt.Errorf("create Deployment: %w", err)
		}
	}
	return nil
}

// readyPods returns the number of ready pods on the fake nodes.
func (m *subject) readyPods(ctx context.Context) (int, error) {
	list, err := m.client.AppsV1().Deployments("default").List(ctx, metav1.ListOptions{LabelSelector: fakeLabel, ResourceVersion: "0"})
	if err != nil {
		return 0, err
	}
	ready := 0
	for _, d := range list.Items {
		ready += int(d.Status.ReadyReplicas)
	}
	return ready, nil
}
