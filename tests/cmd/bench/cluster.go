package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// ClusterFigures are the results for three servers and an agent. Times are in seconds from
// systemctl start until kelp is ready. The time of the second server includes the migration from
// SQLite to etcd.
type ClusterFigures struct {
	SecondServer float64   `json:"secondServerReadySeconds"`
	ThirdServer  float64   `json:"thirdServerReadySeconds"`
	Agent        float64   `json:"agentReadySeconds"`
	Failovers    []float64 `json:"failoverSeconds"` // longest time between two writes
	AgentUsage   Usage     `json:"agent"`
	Servers      Usage     `json:"servers"` // their sum
	WriteP50     float64   `json:"apiWriteP50Milliseconds"`
	WriteP99     float64   `json:"apiWriteP99Milliseconds"`

	// These include shims and pods.
	FortyPodsCPU    float64 `json:"fortyPodsCPUSeconds"`
	AgentWithPods   Usage   `json:"agentWithPods"`
	ServersWithPods Usage   `json:"serversWithPods"`
}

// failovers is how often the leader is killed.
const failovers = 5

func (b *bench) measureCluster(ctx context.Context) (f *ClusterFigures, err error) {
	f = &ClusterFigures{}
	defer func() { err = b.stopHosts(ctx, err) }()
	took := map[string]float64{}
	cluster, err := b.lab.BootCluster(ctx, hosts.Plan{
		Servers: 3, Agents: 1, Kelp: b.kelp, Images: b.archive,
		Started: func(h *hosts.Host, d time.Duration) { took[h.Name] = d.Seconds() },
	})
	if err != nil {
		return f, err
	}
	f.SecondServer, f.ThirdServer, f.Agent = took["server-2"], took["server-3"], took["agent-1"]
	if err := pause(ctx, b.settle); err != nil {
		return f, err
	}
	if err := b.measureClusterCost(ctx, cluster, f); err != nil {
		return f, err
	}
	for range failovers {
		gap, err := failover(ctx, cluster)
		if err != nil {
			return f, err
		}
		f.Failovers = append(f.Failovers, gap.Seconds())
	}
	slices.Sort(f.Failovers)
	return f, nil
}

// stopHosts ends a measurement with its error. If there is one, it first prints the state of the hosts.
func (b *bench) stopHosts(ctx context.Context, err error) error {
	for _, h := range b.lab.Hosts() {
		if err != nil {
			h.Dump(ctx, os.Stderr)
		}
		err = errors.Join(err, h.Stop(ctx))
	}
	return err
}

// failover kills the server with the etcd leader during writes through the agent. It returns the
// longest time between two writes.
func failover(ctx context.Context, c *hosts.Cluster) (time.Duration, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return 0, err
	}
	_, config, err := client(ctx, c.Servers[0], kelp{})
	if err != nil {
		return 0, err
	}
	config.Host, config.Dial = "https://127.0.0.1:6444", c.Agents[0].Dial
	api, err := kubernetes.NewForConfig(config)
	if err != nil {
		return 0, fmt.Errorf("create client: %w", err)
	}
	w := &writer{maps: api}
	if err := w.until(ctx, 5); err != nil {
		return 0, err
	}
	w.longest = 0
	if err := leader.Kill9(ctx, "kelp"); err != nil {
		return 0, err
	}
	if err := w.until(ctx, 40); err != nil {
		return 0, err
	}
	if _, err := leader.Run(ctx, "systemctl", "reset-failed", "kelp"); err != nil {
		return 0, err
	}
	_, err = leader.StartKelp(ctx)
	return w.longest, err
}

// writer creates ConfigMaps one after another.
type writer struct {
	maps    kubernetes.Interface
	last    time.Time
	longest time.Duration
}

// until writes until this many writes are acknowledged.
func (w *writer) until(ctx context.Context, wanted int) error {
	for done := 0; done < wanted; {
		one, cancel := context.WithTimeout(ctx, time.Second)
		_, err := w.maps.CoreV1().ConfigMaps("default").Create(one, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "failover-"}}, metav1.CreateOptions{})
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			if !w.last.IsZero() {
				w.longest = max(w.longest, time.Since(w.last))
			}
			w.last = time.Now()
			done++
		} else if !w.last.IsZero() && time.Since(w.last) > stepLimit {
			return fmt.Errorf("no successful write for %s: %w", stepLimit, err)
		}
		if err := pause(ctx, writeInterval); err != nil {
			return err
		}
	}
	return nil
}
