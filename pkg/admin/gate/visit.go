package gate

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

const (
	// maxGateways is at how many pods of the gateway a site is recorded.
	maxGateways = 5
	// visitTimeout limits one request, and visitsTimeout those of a look.
	visitTimeout, visitsTimeout = 15 * time.Second, 2 * time.Minute
	parallelVisits              = 8
	// maxProtectedPaths is how many protected paths of an open site are recorded.
	maxProtectedPaths = 3
)

// visit is a request for a site, at a port of the gateway's pods.
type visit struct {
	cluster.Seen
	port uint16
	// protected is set if the gateway is configured to ask for a login there.
	protected bool
	// onlyIfRecorded is set for a further path without a login. A new version may have dropped that login.
	onlyIfRecorded bool
}

func visitsOf(site cluster.Seen, w objects.Website) (list []visit) {
	toMySQL := slices.ContainsFunc(w.Backends, func(b objects.Backend) bool {
		return slices.ContainsFunc(b.Endpoints, func(to objects.Endpoint) bool { return to.Port == mysqlPort })
	})
	for _, e := range w.Entrances {
		seen := cluster.Seen{Application: apis.Application{ID: site.ID, URL: e.URL}, Unsteady: site.Unsteady}
		if !toMySQL {
			list = append(list, visit{Seen: seen, port: uint16(e.Port), protected: e.Protected})
		}
	}
	for _, scheme := range []string{"https://", "http://", apis.TLSScheme} {
		if !slices.ContainsFunc(w.Entrances, func(e objects.Entrance) bool { return strings.HasPrefix(e.URL, scheme) }) {
			lost := cluster.Seen{Application: apis.Application{ID: site.ID, URL: scheme}, Fault: "it has no URL with " + scheme}
			list = append(list, visit{Seen: lost})
		}
	}
	if toMySQL {
		return list
	}
	return append(list, visitsOfOtherPaths(site, w)...)
}

// visitsOfOtherPaths returns the requests for the other rules of a site. The record gets the first paths with a
// login, such as /admin, unless the entrance of the site already shows whether logins work.
func visitsOfOtherPaths(site cluster.Seen, w objects.Website) (list []visit) {
	known := map[string]bool{}
	protected := 0
	for _, e := range w.OtherPaths {
		if known[e.URL] || e.URL == w.Entrances[0].URL {
			continue
		}
		known[e.URL] = true
		isRecorded := e.Protected && !w.Entrances[0].Protected && protected < maxProtectedPaths
		if isRecorded {
			protected++
		}
		seen := cluster.Seen{Application: apis.Application{ID: site.ID, URL: e.URL + apis.FurtherPath}, Unsteady: site.Unsteady}
		list = append(list, visit{Seen: seen, port: uint16(e.Port), protected: e.Protected, onlyIfRecorded: !isRecorded})
	}
	return list
}

// isWanted reports whether a look sends the request.
func (v visit) isWanted(opts cluster.LookOptions) bool {
	mayBeSent := opts.HasRecord || !v.onlyIfRecorded
	return mayBeSent && opts.Wanted(v.Application)
}

type gatewayPod struct {
	node    string
	address netip.Addr
}

// gatewaysOf returns the newest ready pod of a node, or else the newest pod of the cluster. Without a node, it
// returns several pods, so that the record omits a site that fails at one of them.
func gatewaysOf(e observe.Evidence, node string) (list []gatewayPod) {
	readySince := func(p *corev1.Pod) time.Time { return podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time }
	pods := observe.ReadyGateways(e.Cluster)
	slices.SortFunc(pods, func(a, b *corev1.Pod) int { return readySince(b).Compare(readySince(a)) })
	for _, p := range pods {
		if p.DeletionTimestamp != nil {
			continue
		}
		if p.Spec.NodeName == node {
			return []gatewayPod{gatewayIn(p, e.Config.Network)}
		}
		list = append(list, gatewayIn(p, e.Config.Network))
	}
	if node != "" {
		return list[:min(len(list), 1)]
	}
	return list[:min(len(list), maxGateways)]
}

// gatewayIn leaves an address outside the pod network invalid, because a node can report any address for its
// pod. Of another CNI, kelp knows only that its network is private.
func gatewayIn(p *corev1.Pod, network config.Network) gatewayPod {
	address, _ := netip.ParseAddr(p.Status.PodIP) // no network contains an invalid address
	inNetwork := slices.ContainsFunc(network.ClusterCIDRs, func(cidr netip.Prefix) bool { return cidr.Contains(address) })
	ofOtherCNI := network.Backend == config.BackendNone && address.IsPrivate()
	if !inNetwork && !ofOtherCNI {
		address = netip.Addr{}
	}
	return gatewayPod{node: p.Spec.NodeName, address: address}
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
		v.IsDown = true
	}
	for _, at := range gateways {
		conn, err := g.connect(ctx, at, v.port)
		if err != nil {
			return v.Seen, fmt.Errorf("connect to the gateway on %s: %w", at.node, err)
		}
		got, err := request(ctx, conn, v.Address())
		switch {
		case ctx.Err() != nil:
			return v.Seen, errors.New("the requests for the sites have not ended in time")
		case err != nil:
			v.Fault = fmt.Sprintf("%s fails on %s: %v", v.Address(), at.node, err)
		case got.status >= http.StatusInternalServerError:
			v.Fault = fmt.Sprintf("%s answers %d on %s", v.Address(), got.status, at.node)
		case got.status == http.StatusTooManyRequests && v.Status != 0: // the earlier response says more
		case got.status > v.Status:
			v.Status = got.status
			isSentToService := v.protected && got.leavesSite
			v.ToLogin = got.toLogin || isSentToService
		}
		if v.Fault != "" {
			v.IsDown = true
			break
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

// response is what the gate keeps of a response. A TLS handshake has no status.
type response struct {
	status  int
	toLogin bool
	// leavesSite is set for a redirect to another host.
	leavesSite bool
}

// loginPage matches the usual targets of a redirect to a login or to single sign-on.
var loginPage = regexp.MustCompile(`(?i)log[-_]?(in|on)\b|sign[-_]?in\b|\b(o?auth2?|authorize|sso|saml)\b|authelia|authentik`)

// request uses one connection, and closes it. So it resolves no name, uses no proxy and follows no redirect.
func request(ctx context.Context, conn net.Conn, url string) (response, error) {
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return response{}, err
	}
	// The gate sends no secret, and certificates have verdicts of their own.
	anyCertificate := &tls.Config{ServerName: r.URL.Hostname(), InsecureSkipVerify: true}
	if strings.HasPrefix(url, apis.TLSScheme) {
		return response{}, tls.Client(conn, anyCertificate).HandshakeContext(ctx)
	}
	r.Header.Set("User-Agent", "kelp-gate")
	r.Header.Set("Accept", "*/*")
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		TLSClientConfig:   anyCertificate,
		DisableKeepAlives: true,
	}
	got, err := transport.RoundTrip(r)
	if err != nil {
		return response{}, err
	}
	_ = got.Body.Close()                                                      // a stream would never end
	target := strings.Replace(got.Header.Get("Location"), "//"+r.Host, "", 1) // the site's own name says nothing
	location, err := got.Location()
	leavesSite := err == nil && location.Hostname() != r.URL.Hostname()
	return response{status: got.StatusCode, toLogin: loginPage.MatchString(target), leavesSite: leavesSite}, nil
}
