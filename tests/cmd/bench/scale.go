package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// ScaleFigures are the results for one server with many nodes. The nodes are fake: kwok reports
// their status and that of their pods to the API server. Times are in seconds.
type ScaleFigures struct {
	Nodes int   `json:"nodes"`
	Pods  int   `json:"pods"`
	Empty Usage `json:"idleWithoutNodes"`
	Idle  Usage `json:"idle"`

	DatastoreWrites float64 `json:"datastoreWritesPerSecondIdle"`
	PodsPerSecond   float64 `json:"podsStartedPerSecond"`
	PodCPU          float64 `json:"cpuMillisecondsPerPodStarted"`

	ObjectP99 float64 `json:"apiOneObjectP99Milliseconds"`

	BusyAddress float64 `json:"loadBalancerAddressWhilePodsStart"`
	IdleAddress float64 `json:"loadBalancerAddressIdle"`

	Burst  Shares        `json:"whilePodsStart"`
	Steady SteadyFigures `json:"steadyLoad"`
}

const (
	// scaleNodes are the numbers of nodes of the published results.
	scaleNodes = "100,500,1000"
	podsOnNode = 10
	// scaleConfig has enough pod CIDRs: the default is enough for 256 nodes.
	scaleConfig = "network: {clusterCIDRs: [10.128.0.0/10]}\n"
)

// measureScale measures a new server with this number of nodes. Empty is the usage of a server without
// nodes, which is measured first if it is zero.
func (b *bench) measureScale(ctx context.Context, nodes int, empty Usage) (ScaleFigures, error) {
	f := ScaleFigures{Nodes: nodes, Pods: nodes * podsOnNode, Empty: empty}
	err := b.on(ctx, hosts.Spec{Name: fmt.Sprintf("scale-%d", nodes)}, scaleConfig, func(m *subject) error {
		return m.measureScale(ctx, &f)
	})
	return f, err
}

// startEmpty starts the server, and measures its usage without nodes unless that is known.
func (m *subject) startEmpty(ctx context.Context, f *ScaleFigures) error {
	if f.Empty != (Usage{}) {
		return m.start(ctx, 0)
	}
	if err := m.start(ctx, m.settle); err != nil {
		return err
	}
	var err error
	f.Empty, _, err = m.measureIdle(ctx)
	return err
}

func (m *subject) measureScale(ctx context.Context, f *ScaleFigures) error {
	if err := m.startEmpty(ctx, f); err != nil {
		return err
	}
	if err := m.startKwok(ctx); err != nil {
		return err
	}
	before, err := m.latencies(ctx)
	if err != nil {
		return err
	}
	if err := m.createNodes(ctx, f.Nodes, 0); err != nil {
		return err
	}
	if err := m.measureStart(ctx, f); err != nil {
		return err
	}
	if err := pause(ctx, m.settle); err != nil {
		return err
	}
	if f.Idle, f.DatastoreWrites, err = m.measureIdle(ctx); err != nil {
		return err
	}
	if f.IdleAddress, err = m.measureAddress(ctx, "idle", 8802); err != nil {
		return err
	}
	after, err := m.latencies(ctx)
	if err != nil {
		return err
	}
	f.ObjectP99 = after.since(before).worst(oneObject)
	f.Steady, err = m.measureSteady(ctx)
	return err
}

// measureStart measures the start of all pods, and creates a Service meanwhile.
func (m *subject) measureStart(ctx context.Context, f *ScaleFigures) error {
	before, err := m.spent(ctx)
	if err != nil {
		return err
	}
	if err := m.createPods(ctx, f.Pods); err != nil {
		return err
	}
	if err := progress(ctx, "pods are ready", f.Pods/3, m.readyPods); err != nil {
		return err
	}
	if f.BusyAddress, err = m.measureAddress(ctx, "busy", 8801); err != nil {
		return err
	}
	if err := progress(ctx, "pods are ready", f.Pods, m.readyPods); err != nil {
		return err
	}
	after, err := m.spent(ctx)
	if err != nil {
		return err
	}
	f.Burst = after.since(before)
	f.PodsPerSecond = float64(f.Pods) / after.at.Sub(before.at).Seconds()
	f.PodCPU = f.Burst.Daemon / 100 * 1000 / f.PodsPerSecond
	return nil
}

// measureAddress returns how long a new Service of type LoadBalancer waits for an address.
func (m *subject) measureAddress(ctx context.Context, name string, port int32) (float64, error) {
	services := m.client.CoreV1().Services("default")
	began := time.Now()
	if _, err := services.Create(ctx, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, Selector: map[string]string{appLabel: "0"},
			Ports: []corev1.ServicePort{{Port: port, TargetPort: intstr.FromInt32(8080)}},
		},
	}, metav1.CreateOptions{}); err != nil {
		return 0, fmt.Errorf("create Service: %w", err)
	}
	return since(ctx, began, "the Service "+name+" has an address", func(ctx context.Context) error {
		s, err := services.Get(ctx, name, metav1.GetOptions{})
		if err == nil && len(s.Status.LoadBalancer.Ingress) == 0 {
			err = errors.New("it has none")
		}
		return err
	})
}

// progress waits until count returns at least the wanted number, and prints it from time to time. It
// returns an error if the number does not grow for stepLimit.
func progress(ctx context.Context, what string, want int, count func(context.Context) (int, error)) error {
	const interval = 10 * time.Second
	most, grown, printed := -1, time.Now(), time.Now()
	for {
		n, err := count(ctx)
		if err == nil && n > most {
			most, grown = n, time.Now()
		}
		if most >= want || time.Since(printed) >= interval {
			printed = time.Now()
			fmt.Fprintf(os.Stderr, "  %d of %d %s\n", max(most, 0), want, what)
		}
		if most >= want {
			return nil
		}
		if time.Since(grown) > stepLimit {
			return errors.Join(fmt.Errorf("only %d of %d %s, for %s", most, want, what, stepLimit), err)
		}
		if err := pause(ctx, time.Second); err != nil {
			return err
		}
	}
}
