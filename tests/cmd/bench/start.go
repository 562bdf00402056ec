package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	nodeutil "k8s.io/component-helpers/node/util"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const kubeconfigPath = "/etc/kelp/kubeconfig.yaml"

// subject is a single server on its host.
type subject struct {
	*bench
	host   *hosts.Host
	client kubernetes.Interface
	// firstStart is set by start.
	firstStart startTimes
}

// startTimes are in seconds since systemctl start.
type startTimes struct{ nodeReady, firstPod, packagedReady float64 }

func (m *subject) systemctl(ctx context.Context, args ...string) error {
	_, err := m.host.Run(ctx, append([]string{"systemctl"}, args...)...)
	return err
}

// start measures the first start of the server, and returns when it has run for at least settle.
func (m *subject) start(ctx context.Context, settle time.Duration) error {
	began := time.Now()
	if err := m.systemctl(ctx, "start", "--no-block", "kelp"); err != nil {
		return err
	}
	_, err := since(ctx, began, "the API is ready", m.apiReady)
	if err != nil {
		return err
	}
	// The first pod is created when the API is ready, and waits for its service account and the node.
	podUp := make(chan error, 1)
	go func() {
		var err error
		m.firstStart.firstPod, err = since(ctx, began, "the first pod runs", m.firstPod)
		podUp <- err
	}()
	m.firstStart.nodeReady, err = since(ctx, began, "the node is ready", m.nodeReady)
	if err := errors.Join(err, <-podUp); err != nil {
		return err
	}
	m.firstStart.packagedReady, err = since(ctx, began, "the packaged components are ready", m.packagedReady)
	if err != nil {
		return err
	}
	err = m.client.CoreV1().Pods("default").Delete(ctx, "first", metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))})
	if err != nil {
		return fmt.Errorf("delete the first pod: %w", err)
	}
	return pause(ctx, time.Until(began.Add(settle)))
}

// connect creates a client with the administrator's credentials, which connects from inside the host.
func (m *subject) connect(ctx context.Context) error {
	text, err := m.host.ReadFile(ctx, kubeconfigPath)
	if err != nil {
		return err
	}
	config, err := clientcmd.RESTConfigFromKubeConfig([]byte(text))
	if err != nil {
		return fmt.Errorf("parse %s: %w", kubeconfigPath, err)
	}
	config.Dial = m.host.Dial
	config.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON // for long lists
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("create client: %w", err)
	}
	m.client = client
	return nil
}

func (m *subject) apiReady(ctx context.Context) error {
	if m.client == nil {
		if err := m.connect(ctx); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := m.client.Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
	return err
}

func (m *subject) nodeReady(ctx context.Context) error {
	node, err := m.client.CoreV1().Nodes().Get(ctx, m.host.Name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if _, ready := nodeutil.GetNodeCondition(&node.Status, corev1.NodeReady); ready == nil || ready.Status != corev1.ConditionTrue {
		return errors.New("the node is not ready")
	}
	return nil
}

func (m *subject) firstPod(ctx context.Context) error {
	pods := m.client.CoreV1().Pods("default")
	pod, err := pods.Get(ctx, "first", metav1.GetOptions{})
	if err != nil {
		_, createErr := pods.Create(ctx, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: "first"}, Spec: webPod(),
		}, metav1.CreateOptions{})
		return errors.Join(err, createErr)
	}
	if pod.Status.Phase != corev1.PodRunning {
		return fmt.Errorf("the pod is %s", pod.Status.Phase)
	}
	return nil
}

func webPod() corev1.PodSpec {
	return corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: webImage, ImagePullPolicy: corev1.PullNever}}}
}

func (m *subject) packagedReady(ctx context.Context) error {
	list, err := m.client.AppsV1().Deployments("kube-system").List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	var waiting []string
	for _, d := range list.Items {
		if d.Status.AvailableReplicas < 1 {
			waiting = append(waiting, d.Name)
		}
	}
	if len(list.Items) == 0 || len(waiting) > 0 {
		return fmt.Errorf("%d deployments, waiting for %s", len(list.Items), strings.Join(waiting, ", "))
	}
	// kubectl top reads the usage of nodes from here.
	usage, err := m.client.CoreV1().RESTClient().Get().AbsPath("/apis/metrics.k8s.io/v1beta1/nodes").DoRaw(ctx)
	if err == nil && !bytes.Contains(usage, []byte("cpu")) {
		err = errors.New("the node has no metrics yet")
	}
	return err
}
