package proxy

import (
	"context"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/kubernetes/cmd/kube-proxy/app"
	upstream "k8s.io/kubernetes/pkg/proxy"
	"k8s.io/kubernetes/pkg/util/filesystem"

	"github.com/kelp-project/kelp/pkg/config"
)

// rules records the addresses of the Services that it gets.
type rules struct {
	upstream.Provider
	t        *testing.T
	services map[string]string
}

func textOf(s *corev1.Service) string { return strings.Join(config.Texts(ingressOf(s)), " ") }

func (r *rules) OnServiceAdd(s *corev1.Service) { r.services[s.Name] = textOf(s) }

func (r *rules) OnServiceUpdate(old, now *corev1.Service) {
	r.OnServiceDelete(old)
	r.OnServiceAdd(now)
}

func (r *rules) OnServiceDelete(s *corev1.Service) {
	if r.services[s.Name] != textOf(s) { // kube-proxy computes its changes from the old Service
		r.t.Errorf("the old Service %s has %q, but was passed on with %q", s.Name, textOf(s), r.services[s.Name])
	}
	delete(r.services, s.Name)
}

func addrs(text string) (list []netip.Addr) {
	for _, a := range strings.Fields(text) {
		list = append(list, netip.MustParseAddr(a))
	}
	return list
}

func balanced(name, addresses string) *corev1.Service {
	s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}}
	for _, a := range strings.Fields(addresses) {
		s.Status.LoadBalancer.Ingress = append(s.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: a})
	}
	return s
}

func TestServicesOfThisNodeGetItsOtherAddresses(t *testing.T) {
	t.Parallel()
	r := &rules{t: t, services: map[string]string{}}
	p := newProvider(r, addrs("10.0.0.1"))
	shop, elsewhere, virtual := balanced("shop", "10.0.0.1 10.0.0.2"), balanced("shop", "10.0.0.2"), balanced("virtual", "10.9.0.1")
	for _, step := range []struct {
		name string
		do   func()
		want string
	}{
		{"one address", func() { p.OnServiceAdd(shop) }, "10.0.0.1 10.0.0.2"},
		{"a second address", func() { p.setAddresses(addrs("10.9.0.1")) }, "10.0.0.1 10.0.0.2 10.9.0.1"},
		{"another Service has it", func() { p.OnServiceAdd(virtual) }, "10.0.0.1 10.0.0.2"},
		{"that one is deleted", func() { p.OnServiceDelete(virtual) }, "10.0.0.1 10.0.0.2 10.9.0.1"},
		{"resync", func() { p.OnServiceUpdate(shop, shop) }, "10.0.0.1 10.0.0.2 10.9.0.1"},
		{"the port is in use on this node", func() { p.OnServiceUpdate(shop, elsewhere) }, "10.0.0.2"},
		{"it is free again", func() { p.OnServiceUpdate(elsewhere, shop) }, "10.0.0.1 10.0.0.2 10.9.0.1"},
		{"deleted", func() { p.OnServiceDelete(shop) }, ""},
	} {
		if step.do(); r.services["shop"] != step.want {
			t.Errorf("%s: the Service has %q, want %q", step.name, r.services["shop"], step.want)
		}
	}
	if len(p.services)+len(p.claims) > 0 || textOf(shop) != "10.0.0.1 10.0.0.2" {
		t.Errorf("left %v and %v, and the cached Service has %q", p.services, p.claims, textOf(shop))
	}
}

func TestOtherAddressesFollowThoseOfNodePorts(t *testing.T) {
	t.Parallel()
	cfg := single()
	cfg.Node.IPs = addrs("10.0.0.1")
	cfg.Network.LoadBalancerAddresses = []config.AddressRange{{Prefix: netip.MustParsePrefix("10.0.0.64/28")}}
	h := config.Host{Addresses: []config.HostAddress{{Addr: netip.MustParseAddr("10.0.0.200"), Transient: true}}}
	for _, a := range addrs("10.0.0.1 10.0.0.65 10.42.0.1 203.0.113.7 10.9.0.1") {
		h.Addresses = append(h.Addresses, config.HostAddress{Addr: a})
	}
	for open, want := range map[string]string{"0.0.0.0/0": "10.9.0.1 203.0.113.7", "10.0.0.0/8": "10.9.0.1", "10.0.0.1/32": ""} {
		if got := strings.Join(config.Texts(otherAddresses(cfg, h, []string{open})), " "); got != want {
			t.Errorf("%s: got %q, want %q", open, got, want)
		}
	}
}

func TestHookGetsTheServer(t *testing.T) {
	t.Parallel()
	o, want := app.NewOptions(), &app.ProxyServer{}
	var got *app.ProxyServer
	if err := beforeRun(o, func(s *app.ProxyServer) { got = s }); err != nil {
		t.Fatal(err)
	}
	private(o, "proxyServer").Set(reflect.ValueOf(want))
	private(o, "watcher").Interface().(filesystem.FSWatcher).Run(context.Background())
	if got != want {
		t.Errorf("got %v", got)
	}
}

func TestOldKernelsUseIPTables(t *testing.T) {
	t.Parallel()
	for release, want := range map[string]string{"4.18.0-553.el8": "iptables", "5.10.160-rockchip": "iptables", "5.13.0": "nftables", "6.1.0": "nftables"} {
		set, err := Args(single(), Inputs{NFTables: true}.withKernel(version.MustParseGeneric(release)))
		if got, _ := set.Get("proxy-mode"); err != nil || got != want {
			t.Errorf("%s: got %s, %v", release, got, err)
		}
	}
}

func TestBindAddressesNeedNoPort(t *testing.T) {
	t.Parallel()
	cfg := single()
	cfg.Args.Proxy = []string{"metrics-bind-address=0.0.0.0", "--healthz-bind-address=::"}
	if err := New(cfg, Inputs{}).Check(); err != nil {
		t.Error(err)
	}
	set, _ := Args(cfg, Inputs{})
	for name, want := range map[string]string{"metrics-bind-address": "0.0.0.0:10249", "healthz-bind-address": "[::]:10256"} {
		if got, _ := set.Get(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
