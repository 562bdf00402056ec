package observe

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
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
)

const (
	trafficTimeout = 2500 * time.Millisecond
	parallelDials  = 64
)

// Traffic is what happens between the gateway and the pods of sites.
type Traffic struct {
	Errors   routing.RecentErrors
	Outcomes routing.RecentOutcomes
	// Asked counts pods of the gateway, and Silent those that gave no answer. Err is why one did not.
	Asked, Silent int
	Err           string
	// Refused has the endpoints on whose port nothing listens.
	Refused map[objects.Endpoint]bool
}

// Unknown reports whether no gateway has said what visitors get.
func (t Traffic) Unknown() bool { return t.Asked > 0 && t.Silent == t.Asked }

// Fault returns why that is unknown, or "".
func (t Traffic) Fault() string {
	if !t.Unknown() {
		return ""
	}
	return "no pod of the gateway reports them: " + RequestCause(t.Err)
}

func observeTraffic(ctx context.Context, cfg config.Config, client objects.Client, c objects.Cluster) (t Traffic) {
	if len(c.Websites) == 0 {
		return t
	}
	ctx, cancel := context.WithTimeout(ctx, trafficTimeout)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { t.askGateways(ctx, client, ReadyGateways(c)) })
	if !cfg.Components.DisableAgent { // only nodes reach pods
		t.Refused = refusingEndpoints(ctx, cfg.Network.ClusterCIDRs, c.Websites)
	}
	running.Wait()
	return t
}

func readTraffic(ctx context.Context, e Evidence, found *Evidence) {
	found.Traffic = observeTraffic(ctx, e.Config, e.Client, e.Cluster)
}

// ReadyGateways returns the pods of the gateway that are ready.
func ReadyGateways(c objects.Cluster) (pods []*corev1.Pod) {
	for i := range c.Pods {
		p := &c.Pods[i]
		if p.Namespace == routing.Namespace && objects.ControllerOf(p).Name == names.Gateway && podutil.IsPodReady(p) {
			pods = append(pods, p)
		}
	}
	return pods
}

// gatewayAnswer is what a pod of the gateway has seen recently.
type gatewayAnswer struct {
	errors   routing.RecentErrors
	outcomes routing.RecentOutcomes
}

// askGateways adds up the answers of the first pods.
func (t *Traffic) askGateways(ctx context.Context, client objects.Client, pods []*corev1.Pod) {
	ask := func(ctx context.Context, p *corev1.Pod) (a gatewayAnswer, err error) {
		err = askGateway(ctx, client, p, routing.OutcomesPath, &a.outcomes)
		if err == nil {
			err = askGateway(ctx, client, p, routing.ErrorsPath, &a.errors)
		}
		return a, err
	}
	t.Errors = routing.RecentErrors{}
	t.Outcomes = routing.RecentOutcomes{}
	for _, a := range fanout.Ask(ctx, pods[:min(len(pods), MaxNodes)], 0, ask) {
		t.add(a.Value, a.Err)
	}
}

// askGateway reads an answer. A pod of an earlier release lacks some paths, and leaves it empty.
func askGateway(ctx context.Context, client objects.Client, p *corev1.Pod, path string, answer any) error {
	body, err := client.Kube.CoreV1().Pods(p.Namespace).ProxyGet("http", p.Name, strconv.Itoa(routing.ManagementPort), path, nil).DoRaw(ctx)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(body, answer)
}

func (t *Traffic) add(a gatewayAnswer, err error) {
	t.Asked++
	if err != nil {
		t.Silent++
		t.Err = err.Error()
		return
	}
	for route, seen := range a.outcomes {
		t.Outcomes[route] = t.Outcomes[route].Add(seen)
	}
	for route, counts := range a.errors {
		if t.Errors[route] == nil {
			t.Errors[route] = map[routing.Reason]int{}
		}
		for reason, n := range counts {
			t.Errors[route][reason] += n
		}
	}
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
