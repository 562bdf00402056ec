package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	trafficTimeout = 1500 * time.Millisecond
	parallelDials  = 64
)

// Traffic is what happens between the gateway and the pods of sites.
type Traffic struct {
	Errors routing.RecentErrors
	Silent int // pods of the gateway whose errors are unknown
	// Refused has the endpoints on whose port nothing listens.
	Refused map[objects.Endpoint]bool
}

func observeTraffic(ctx context.Context, cfg config.Config, client objects.Client, c objects.Cluster) (t Traffic) {
	if len(c.Websites) == 0 {
		return t
	}
	ctx, cancel := context.WithTimeout(ctx, trafficTimeout)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { t.Errors, t.Silent = askGateways(ctx, client, readyGateways(c)) })
	if !cfg.Components.DisableAgent { // only nodes reach pods
		t.Refused = refusingEndpoints(ctx, cfg.Network.ClusterCIDRs, c.Websites)
	}
	running.Wait()
	return t
}

func readyGateways(c objects.Cluster) (pods []*corev1.Pod) {
	for i := range c.Pods {
		p := &c.Pods[i]
		if p.Namespace == routing.Namespace && controllerOf(p).Name == names.Gateway && podutil.IsPodReady(p) {
			pods = append(pods, p)
		}
	}
	return pods
}

// askGateways adds up the errors of the first pods. Those of earlier releases do not tell them.
func askGateways(ctx context.Context, client objects.Client, pods []*corev1.Pod) (sum routing.RecentErrors, silent int) {
	answers := make([][]byte, len(pods))
	var running sync.WaitGroup
	for i, p := range pods[:min(len(pods), maxNodes)] {
		running.Go(func() {
			request := client.Kube.CoreV1().Pods(p.Namespace).ProxyGet("http", p.Name, strconv.Itoa(routing.ManagementPort), routing.ErrorsPath, nil)
			if body, err := request.DoRaw(ctx); err == nil {
				answers[i] = body
			}
		})
	}
	running.Wait()
	sum = routing.RecentErrors{}
	for _, body := range answers {
		var one routing.RecentErrors
		if json.Unmarshal(body, &one) != nil {
			silent++
		}
		for route, counts := range one {
			if sum[route] == nil {
				sum[route] = map[routing.Reason]int{}
			}
			for reason, n := range counts {
				sum[route][reason] += n
			}
		}
	}
	return sum, silent
}

// refusingEndpoints connects to the ready endpoints, and sends nothing. Users can put any address into
// an EndpointSlice, so it tries only those in the pod network.
func refusingEndpoints(ctx context.Context, networks []netip.Prefix, sites []objects.Website) map[objects.Endpoint]bool {
	tried := map[objects.Endpoint]*error{}
	var running errgroup.Group
	running.SetLimit(parallelDials)
	for _, site := range sites {
		for _, b := range site.Backends {
			for _, to := range b.Endpoints {
				ip, _ := netip.ParseAddr(to.IP) // no network contains an invalid one
				ofPod := slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(ip) })
				if ofPod && to.Ready && to.Port > 0 && tried[to] == nil {
					result := new(error)
					tried[to] = result
					running.Go(func() error { *result = knock(ctx, netip.AddrPortFrom(ip, uint16(to.Port))); return nil })
				}
			}
		}
	}
	_ = running.Wait() // the errors are in tried
	found := map[objects.Endpoint]bool{}
	for to, err := range tried {
		found[to] = errors.Is(*err, syscall.ECONNREFUSED)
	}
	return found
}

func knock(ctx context.Context, to netip.AddrPort) error {
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", to.String())
	if err != nil {
		return err
	}
	return c.Close()
}
