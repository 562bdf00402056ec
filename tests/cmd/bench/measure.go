package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	nodeutil "k8s.io/component-helpers/node/util"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Figures are the results for one system. Times are in seconds since systemctl start.
type Figures struct {
	System        string  `json:"system"`
	APIReady      float64 `json:"apiReadySeconds,omitzero"`
	NodeReady     float64 `json:"nodeReadySeconds,omitzero"`
	FirstPod      float64 `json:"firstPodRunningSeconds,omitzero"`
	PackagedReady float64 `json:"packagedReadySeconds,omitempty"`
	RestartReady  float64 `json:"restartReadySeconds,omitzero"`
	Failures      int     `json:"processesThatFailedWhileStarting"`

	Peak float64 `json:"peakAnonymousMegabytes,omitzero"` // of the daemons, in the first minute

	IdleUsage            // with only the packaged pods
	WithPods   IdleUsage `json:"withFortyPods,omitzero"`
	BesideBusy float64   `json:"anonymousMegabytesBesideBusyPrograms,omitzero"`

	DatastoreWrites float64 `json:"datastoreWritesPerSecondIdle,omitzero"`
	FortyPods       float64 `json:"fortyPodsReadySeconds,omitzero"`
	FortyPodsCPU    float64 `json:"fortyPodsCPUSeconds,omitzero"`
	WriteP50        float64 `json:"apiWriteP50Milliseconds,omitzero"`
	WriteP99        float64 `json:"apiWriteP99Milliseconds,omitzero"`

	Gateway GatewayFigures `json:"gateway,omitzero"`
	Volume  VolumeFigures  `json:"volume,omitzero"`

	Snapshot    float64 `json:"snapshotOf100MBSeconds,omitempty"`
	FilledP99   float64 `json:"apiWriteP99With100MBMilliseconds,omitempty"`
	SnapshotP99 float64 `json:"apiWriteP99DuringSnapshotMilliseconds,omitempty"`
}

// subject is a system on its host.
type subject struct {
	*bench
	system system
	host   *hosts.Host
	client kubernetes.Interface
}

// stepLimit bounds each wait.
const stepLimit = 5 * time.Minute

func (b *bench) measure(ctx context.Context, name string) (f Figures, err error) {
	f.System = name
	s, err := systemOf(name)
	if err != nil {
		return f, err
	}
	err = b.on(ctx, hosts.Spec{Name: name}, s, func(m *subject) error { return m.measure(ctx, &f) })
	return f, err
}

func (m *subject) measure(ctx context.Context, f *Figures) error {
	starting, inner := errgroup.WithContext(ctx)
	starting.Go(func() (err error) {
		f.Peak, err = m.peak(inner, m.settle)
		return err
	})
	starting.Go(func() error { return m.start(inner, f, m.settle) })
	if err := starting.Wait(); err != nil {
		return err
	}
	for _, step := range []struct {
		name    string
		measure func(context.Context, *Figures) error
	}{{"idle", m.measureIdle}, {"busy", m.measureBusy}, {"writes", m.measureWrites}, {"pods", m.measurePods}, {"gateway", m.measureGateway}, {"restart", m.restart}, {"volumes", m.measureVolumes}, {"snapshot", m.snapshot}} {
		if !slices.Contains(m.steps, step.name) {
			continue
		}
		if err := step.measure(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

func (m *subject) systemctl(ctx context.Context, args ...string) error {
	_, err := m.host.Run(ctx, append([]string{"systemctl"}, args...)...)
	return err
}

// unit returns the systemd unit that starts all others.
func (m *subject) unit() string { u := m.system.units(); return u[len(u)-1] }

// since waits for a condition and returns the seconds since a time.
func since(ctx context.Context, began time.Time, what string, try func(context.Context) error) (float64, error) {
	if err := hosts.Poll(ctx, stepLimit, try); err != nil {
		return 0, fmt.Errorf("wait until %s: %w", what, err)
	}
	return time.Since(began).Seconds(), nil
}

// start measures the start of the system, and returns when it has run for at least settle.
func (m *subject) start(ctx context.Context, f *Figures, settle time.Duration) error {
	began := time.Now()
	if err := m.systemctl(ctx, "start", "--no-block", m.unit()); err != nil {
		return err
	}
	var err error
	if f.APIReady, err = since(ctx, began, "the API is ready", m.apiReady); err != nil {
		return err
	}
	// The first pod is created when the API is ready, and waits for its service account and the
	// node.
	podUp := make(chan error, 1)
	go func() {
		var err error
		f.FirstPod, err = since(ctx, began, "the first pod runs", m.firstPod)
		podUp <- err
	}()
	dnsErr := m.addDNS(ctx)
	f.NodeReady, err = since(ctx, began, "the node is ready", m.nodeReady(time.Time{}))
	if err := errors.Join(err, dnsErr, <-podUp); err != nil {
		return err
	}
	f.PackagedReady, err = since(ctx, began, "the packaged components are ready", m.packagedReady)
	if err != nil {
		return err
	}
	if f.Failures, err = m.failures(ctx); err != nil {
		return err
	}
	now := int64(0)
	err = m.client.CoreV1().Pods("default").Delete(ctx, "first", metav1.DeleteOptions{GracePeriodSeconds: &now})
	if err != nil {
		return fmt.Errorf("delete the first pod: %w", err)
	}
	return pause(ctx, time.Until(began.Add(settle)))
}

// failures returns how often systemd restarted a unit.
func (m *subject) failures(ctx context.Context) (int, error) {
	total := 0
	for _, u := range m.system.units() {
		out, err := m.host.Run(ctx, "systemctl", "show", "--property=NRestarts", "--value", u)
		if err != nil {
			return 0, err
		}
		if n, err := strconv.Atoi(strings.TrimSpace(out)); err == nil { // a target has none
			total += n
		}
	}
	return total, nil
}

// pause waits for a fixed time, for measurements of an idle system.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *subject) apiReady(ctx context.Context) error {
	if m.client == nil {
		c, _, err := client(ctx, m.host, m.system)
		if err != nil {
			return err
		}
		m.client = c
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := m.client.Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
	return err
}

// nodeReady returns a condition that the node is ready. After a restart, the kubelet must have
// renewed its lease since then.
func (m *subject) nodeReady(since time.Time) func(context.Context) error {
	return func(ctx context.Context) error {
		node, err := m.client.CoreV1().Nodes().Get(ctx, m.host.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if _, ready := nodeutil.GetNodeCondition(&node.Status, corev1.NodeReady); ready == nil || ready.Status != corev1.ConditionTrue {
			return errors.New("the node is not ready")
		}
		if since.IsZero() { // a new node has no old state
			return nil
		}
		lease, err := m.client.CoordinationV1().Leases("kube-node-lease").Get(ctx, m.host.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if lease.Spec.RenewTime == nil || lease.Spec.RenewTime.Time.Before(since) {
			return errors.New("the kubelet has not renewed its lease")
		}
		return nil
	}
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
	if m.isSeparate() {
		return nil
	}
	// kubectl top reads the usage of nodes from here.
	usage, err := m.client.CoreV1().RESTClient().Get().AbsPath("/apis/metrics.k8s.io/v1beta1/nodes").DoRaw(ctx)
	if err == nil && !bytes.Contains(usage, []byte("cpu")) {
		err = errors.New("the node has no metrics yet")
	}
	return err
}

// restart measures a restart while 40 pods are running.
func (m *subject) restart(ctx context.Context, f *Figures) error {
	began := time.Now()
	// With the unit that starts the others in front, systemd stops them in the order of their dependencies.
	// An API server that loses etcd first does not exit.
	if err := m.systemctl(ctx, append([]string{"stop", m.unit()}, m.system.units()...)...); err != nil {
		return err
	}
	stopped := time.Now() // an earlier heartbeat can be that of the old process
	if err := m.systemctl(ctx, "start", "--no-block", m.unit()); err != nil {
		return err
	}
	if _, err := since(ctx, began, "the API is ready again", m.apiReady); err != nil {
		return err
	}
	var err error
	f.RestartReady, err = since(ctx, began, "the node is ready again", m.nodeReady(stopped))
	return err
}
