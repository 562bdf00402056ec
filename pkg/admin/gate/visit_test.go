package gate

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

func TestSitesAreRequestedOnlyAtTheGateway(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.TLS.ServerName + " " + r.Host + r.URL.Path {
		case "shop.invalid shop.invalid/":
			http.Redirect(w, r, "/followed", http.StatusFound)
		case "blog.invalid blog.invalid/":
			w.WriteHeader(http.StatusBadGateway)
		default:
			t.Errorf("a request for %s%s", r.Host, r.URL)
		}
	}))
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	g := Gate{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}}
	port := int32(at.Port())
	visits := visitsOf(cluster.Seen{}, objects.Website{Entrances: []objects.Entrance{{URL: "https://shop.invalid/", Port: port}, {URL: "https://blog.invalid/", Port: port}}})
	seen, err := g.visitAll(t.Context(), visits, []gatewayPod{{node: "one", address: at.Addr()}})
	if err != nil || seen[0].Status != http.StatusFound || seen[0].Fault != "" || !strings.HasSuffix(seen[1].Fault, "answers 502 on one") {
		t.Errorf("the gate sees %+v, %v", seen, err)
	}
	if _, err := g.visitAll(t.Context(), visits, []gatewayPod{{node: "liar"}}); err == nil {
		t.Error("a gateway outside the pod network is no lack of evidence")
	}
}

// visitAt sends the request for a URL to a server that stands in for a pod of the gateway.
func visitAt(t *testing.T, server *httptest.Server, url string) cluster.Seen {
	t.Helper()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	g := Gate{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}}
	visits := visitsOf(cluster.Seen{}, objects.Website{Entrances: []objects.Entrance{{URL: url, Port: int32(at.Port())}}})
	seen, err := g.visit(t.Context(), visits[0], []gatewayPod{{node: "one", address: at.Addr()}})
	if err != nil {
		t.Fatal(err)
	}
	return seen
}

func TestTLSRouteGetsAHandshakeAndNoRequest(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request") }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName != "mqtt.invalid" {
			return nil, errors.New("no route")
		}
		return nil, nil
	}}
	server.StartTLS()
	defer server.Close()
	if seen := visitAt(t, server, "tls://mqtt.invalid/"); seen.Fault != "" {
		t.Errorf("the route that works is %+v", seen)
	}
	if seen := visitAt(t, server, "tls://lost.invalid/"); !seen.IsDown {
		t.Errorf("the lost route is %+v", seen)
	}
}

func TestRedirectToALoginIsRecognized(t *testing.T) {
	t.Parallel()
	for target, toLogin := range map[string]bool{
		"/login?next=%2F":                        true,
		"/users/sign_in":                         true,
		"https://id.invalid/oauth2/start?rd=%2F": true,
		"https://auth.invalid/?rd=%2F":           true,
		"https://sso.shop.invalid/":              false, // the site itself, with HTTPS
		"/en/authors":                            false,
	} {
		server := httptest.NewServer(http.RedirectHandler(target, http.StatusFound))
		if seen := visitAt(t, server, "http://sso.shop.invalid/"); seen.ToLogin != toLogin {
			t.Errorf("the redirect to %s is %+v", target, seen)
		}
		server.Close()
	}
}

func TestSitesAreVisitedAtThePodOfTheChangedNode(t *testing.T) {
	t.Parallel()
	var e observe.Evidence
	for i, node := range []string{"old", "changed", "newest"} {
		owner := metav1.OwnerReference{Name: "gateway", Controller: new(true)}
		p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "kelp-gateway", OwnerReferences: []metav1.OwnerReference{owner}}}
		p.Spec.NodeName = node
		ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}
		ready.LastTransitionTime = metav1.Unix(int64(i), 0)
		p.Status.Conditions = []corev1.PodCondition{ready}
		e.Cluster.Pods = append(e.Cluster.Pods, p)
	}
	for node, want := range map[string]string{"changed": "changed", "without-pod": "newest", "": "newest changed old"} {
		var got []string
		for _, at := range gatewaysOf(e, node) {
			got = append(got, at.node)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("after the node %q, the gate visits %v, want %s", node, got, want)
		}
	}
}

func TestProtectedPathOfAnOpenSiteIsVisitedAlsoWhenItHasLostItsLogin(t *testing.T) {
	t.Parallel()
	const admin = "https://shop.invalid/admin"
	site := objects.Website{
		Entrances:  []objects.Entrance{{URL: "https://shop.invalid/"}},
		OtherPaths: []objects.Entrance{{URL: "https://shop.invalid/api"}, {URL: admin, Protected: true}},
	}
	sent := func(opts cluster.LookOptions) (keys []string) {
		for _, v := range visitsOf(cluster.Seen{}, site) {
			if v.Fault == "" && v.isWanted(opts) {
				keys = append(keys, v.Key())
			}
		}
		return keys
	}
	recorded := sent(cluster.LookOptions{Wanted: func(apis.Application) bool { return true }})
	if len(recorded) != 2 || !strings.Contains(recorded[1], admin) {
		t.Fatalf("the record has %q", recorded)
	}
	site.OtherPaths[1].Protected = false
	later := sent(cluster.LookOptions{HasRecord: true, Wanted: func(a apis.Application) bool { return slices.Contains(recorded, a.Key()) }})
	if !slices.Equal(later, recorded) {
		t.Errorf("a later look sends %q, want %q", later, recorded)
	}
}

func TestRedirectOfAProtectedSiteToAnotherHostIsALogin(t *testing.T) {
	t.Parallel()
	for target, toLogin := range map[string]bool{"https://id.invalid/?rd=shop": true, "https://shop.invalid/": false, "/web/": false} {
		server := httptest.NewServer(http.RedirectHandler(target, http.StatusFound))
		at := netip.MustParseAddrPort(server.Listener.Addr().String())
		g := Gate{Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}}
		site := objects.Website{Entrances: []objects.Entrance{{URL: "http://shop.invalid/", Port: int32(at.Port()), Protected: true}}}
		seen, err := g.visit(t.Context(), visitsOf(cluster.Seen{}, site)[0], []gatewayPod{{node: "one", address: at.Addr()}})
		if err != nil || seen.ToLogin != toLogin {
			t.Errorf("for %s, the gate sees %+v, %v", target, seen, err)
		}
		server.Close()
	}
}

func TestRequestThatFailsInATrialIsRepeatedAtTheServingGateway(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host == "down.invalid" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	g := Gate{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}}
	site := objects.Website{Entrances: []objects.Entrance{
		{URL: "http://works.invalid/", Port: int32(at.Port())},
		{URL: "http://down.invalid/", Port: int32(at.Port())},
	}}
	answers := []cluster.Seen{{IsDown: true}, {IsDown: true}}
	g.repeatFailed(t.Context(), visitsOf(cluster.Seen{}, site), answers, []gatewayPod{{node: "one", address: at.Addr()}})
	if answers[0].FailsForVisitors || !answers[1].FailsForVisitors {
		t.Errorf("the answers are %+v", answers)
	}
}
