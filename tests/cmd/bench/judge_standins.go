package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"
)

// The ports of the stand-ins on the host. The real kubelet has the usual port on all addresses.
const (
	sitePort      = "8080"
	heartbeatPort = "8081"
	statsPort     = 10251
)

// standIns respond for the pods and the kubelets of fake nodes, and receive the heartbeat. They run in this
// process, so they do not count as CPU time of kelp.
type standIns struct {
	began time.Time
	pods  atomic.Pointer[[]corev1.Pod] // nil until all are ready

	connections, summaries, heartbeats atomic.Int64
}

// standInRequests counts connections to pods, requests for the statistics of kubelets, and heartbeats.
type standInRequests struct{ connections, summaries, heartbeats int }

func (s *standIns) requests() standInRequests {
	return standInRequests{int(s.connections.Load()), int(s.summaries.Load()), int(s.heartbeats.Load())}
}

// checkSince returns an error unless kelp has reached each pod and each kubelet in each of some minutes. It
// also requires heartbeats, which kelp sends only while the cluster is well. One can miss the end of the time.
func (r standInRequests) checkSince(before standInRequests, sites, minutes int) error {
	got := standInRequests{r.connections - before.connections, r.summaries - before.summaries, r.heartbeats - before.heartbeats}
	want := standInRequests{minutes * sites * podsOfSite, minutes * sites / sitesOfNode, max(minutes-1, 1)}
	if got.connections < want.connections || got.summaries < want.summaries || got.heartbeats < want.heartbeats {
		return fmt.Errorf("the stand-ins got %+v in %d minutes, want at least %+v", got, minutes, want)
	}
	return nil
}

// startStandIns serves in the network namespace of the host until stop is called.
func (c *judgedCluster) startStandIns(ctx context.Context) (stop func(), err error) {
	certificate, err := c.kubeletCertificate(ctx)
	if err != nil {
		return nil, err
	}
	s := &standIns{began: time.Now()}
	c.standIns = s
	servers := []*http.Server{
		{Addr: ":" + sitePort, Handler: http.HandlerFunc(serveSiteName), ConnState: s.countConnection},
		{Addr: "127.0.0.1:" + heartbeatPort, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.heartbeats.Add(1) })},
		{Addr: ":" + strconv.Itoa(statsPort), Handler: http.HandlerFunc(s.serveKubelet), TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}}},
	}
	var serving sync.WaitGroup
	stop = func() {
		for _, server := range servers {
			_ = server.Close() // the host is stopped next
		}
		serving.Wait()
	}
	for _, server := range servers {
		listener, err := c.host.Listen(ctx, "tcp4", server.Addr)
		if err != nil {
			stop()
			return nil, fmt.Errorf("listen for a stand-in: %w", err)
		}
		if server.TLSConfig != nil {
			listener = tls.NewListener(listener, server.TLSConfig)
		}
		serving.Go(func() { _ = server.Serve(listener) }) // ends with stop
	}
	return stop, nil
}

func serveSiteName(w http.ResponseWriter, r *http.Request) {
	name, _, _ := strings.Cut(r.Host, ".")
	_, _ = fmt.Fprintln(w, name) // the visitor reports a failure
}

func (s *standIns) countConnection(_ net.Conn, state http.ConnState) {
	if state == http.StateNew {
		s.connections.Add(1)
	}
}

// serveKubelet responds with the statistics of the node whose address the client has connected to.
func (s *standIns) serveKubelet(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/stats/summary" {
		return // a check of its health
	}
	address, _, _ := net.SplitHostPort(r.Context().Value(http.LocalAddrContextKey).(net.Addr).String()) // it has a port
	cpu := &stats.CPUStats{Time: metav1.Now(), UsageNanoCores: new(uint64(1e6)), UsageCoreNanoSeconds: new(uint64(time.Since(s.began) / 1000))}
	memory := &stats.MemoryStats{Time: metav1.Now(), WorkingSetBytes: new(uint64(50 << 20)), AvailableBytes: new(uint64(1 << 30))}
	summary := stats.Summary{Node: stats.NodeStats{CPU: cpu, Memory: memory}}
	if pods := s.pods.Load(); pods != nil {
		for _, p := range *pods {
			if p.Status.HostIP != address {
				continue
			}
			summary.Pods = append(summary.Pods, stats.PodStats{
				PodRef:     stats.PodReference{Name: p.Name, Namespace: p.Namespace, UID: string(p.UID)},
				CPU:        cpu,
				Memory:     memory,
				Containers: []stats.ContainerStats{{Name: "web", CPU: cpu, Memory: memory}},
			})
		}
	}
	if json.NewEncoder(w).Encode(summary) == nil && len(summary.Pods) > 0 {
		s.summaries.Add(1)
	}
}
