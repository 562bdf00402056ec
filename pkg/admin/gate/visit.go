package gate

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

const (
	// maxGateways is at how many pods of the gateway a site is requested.
	maxGateways = 5
	// visitTimeout limits one request, and visitsTimeout those of a look.
	visitTimeout, visitsTimeout = 15 * time.Second, 2 * time.Minute
	parallelVisits              = 8
)

// visit is a request for a site, at a port of the gateway's pods.
type visit struct {
	cluster.Seen
	port uint16
}

func visitsOf(site cluster.Seen, w objects.Website) (list []visit) {
	for _, e := range w.Entrances {
		seen := cluster.Seen{Application: apis.Application{ID: site.ID, URL: e.URL}, Unsteady: site.Unsteady}
		list = append(list, visit{Seen: seen, port: uint16(e.Port)})
	}
	for _, scheme := range []string{"https://", "http://"} {
		if !slices.ContainsFunc(w.Entrances, func(e objects.Entrance) bool { return strings.HasPrefix(e.URL, scheme) }) {
			list = append(list, visit{Seen: cluster.Seen{Application: apis.Application{ID: site.ID, URL: scheme}, Fault: "it has no URL with " + scheme}})
		}
	}
	return list
}

type gatewayPod struct {
	node    string
	address netip.Addr
}

// gatewaysOf returns the pods that have become ready last. A node can report any address for its pod, so
// one outside the pod network stays invalid. Of another CNI, kelp knows only that its network is private.
func gatewaysOf(e evidence.Evidence) (list []gatewayPod) {
	readySince := func(p *corev1.Pod) time.Time { return podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time }
	pods := evidence.ReadyGateways(e.Cluster)
	slices.SortFunc(pods, func(a, b *corev1.Pod) int { return readySince(b).Compare(readySince(a)) })
	for _, p := range pods {
		address, _ := netip.ParseAddr(p.Status.PodIP) // no network contains an invalid one
		inNetwork := slices.ContainsFunc(e.Config.Network.ClusterCIDRs, func(network netip.Prefix) bool { return network.Contains(address) })
		ofOtherCNI := e.Config.Network.Backend == config.BackendNone && address.IsPrivate()
		if !inNetwork && !ofOtherCNI {
			address = netip.Addr{}
		}
		if p.DeletionTimestamp == nil {
			list = append(list, gatewayPod{node: p.Spec.NodeName, address: address})
		}
	}
	return list[:min(len(list), maxGateways)]
}

// visitAll returns an error if time runs out or a gateway is out of reach, which says nothing about the sites.
func (g Gate) visitAll(ctx context.Context, visits []visit, gateways []gatewayPod) ([]cluster.Seen, error) {
	ctx, cancel := context.WithTimeout(ctx, visitsTimeout)
	defer cancel()
	answers := make([]cluster.Seen, len(visits))
	visiting, ctx := errgroup.WithContext(ctx)
	visiting.SetLimit(parallelVisits)
	for i, v := range visits {
		visiting.Go(func() (err error) {
			answers[i], err = g.visit(ctx, v, gateways)
			return err
		})
	}
	return answers, visiting.Wait()
}

// visit returns the worst response of the gateways.
func (g Gate) visit(ctx context.Context, v visit, gateways []gatewayPod) (cluster.Seen, error) {
	if v.Fault != "" {
		return v.Seen, nil
	}
	if len(gateways) == 0 {
		v.Fault = "the gateway has no ready pod"
	}
	for _, at := range gateways {
		conn, err := g.connect(ctx, at, v.port)
		if err != nil {
			return v.Seen, fmt.Errorf("connect to the gateway on %s: %w", at.node, err)
		}
		switch status, err := request(ctx, conn, v.URL); {
		case ctx.Err() != nil:
			return v.Seen, errors.New("the requests for the sites have not ended in time")
		case err != nil:
			v.Fault = fmt.Sprintf("%s fails on %s: %v", v.URL, at.node, err)
			return v.Seen, nil
		case status >= http.StatusInternalServerError:
			v.Fault = fmt.Sprintf("%s answers %d on %s", v.URL, status, at.node)
			return v.Seen, nil
		default:
			v.Status = max(v.Status, status)
		}
	}
	return v.Seen, nil
}

func (g Gate) connect(ctx context.Context, to gatewayPod, port uint16) (net.Conn, error) {
	if !to.address.IsValid() {
		return nil, errors.New("its address is outside the pod network")
	}
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()
	return g.Dial(ctx, netip.AddrPortFrom(to.address, port).String())
}

// request uses one connection, and closes it. So it resolves no name, uses no proxy and follows no redirect.
func request(ctx context.Context, conn net.Conn, url string) (status int, _ error) {
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	r.Header.Set("User-Agent", "kelp-gate")
	r.Header.Set("Accept", "*/*")
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, // it sends no secret, and certificates have verdicts of their own
		DisableKeepAlives: true,
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return 0, err
	}
	_ = response.Body.Close() // a stream would never end
	return response.StatusCode, nil
}
