package observe

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/firewall"
)

// OpenPort is a port of this machine that leads to a pod.
type OpenPort struct {
	Port, Target    int32
	Protocol        corev1.Protocol
	Kind            string
	Namespace, Name string
	DeniedBy        string // the rule that would close it for a process of the host
}

// withServices adds the Services on an agent, which needs them only to check its ports.
func withServices(ctx context.Context, client objects.Client, c objects.Cluster) objects.Cluster {
	if c.Services == nil {
		if list, err := client.Kube.CoreV1().Services("").List(ctx, metav1.ListOptions{ResourceVersion: "0"}); err == nil {
			c.Services = list.Items
		}
	}
	return c
}

// observeOpenPorts returns the ports that are open although the firewall of the host denies them.
func observeOpenPorts(cfg config.Config, c objects.Cluster, read firewall.Reading) (open []OpenPort) {
	if !cfg.KubeProxyEnabled() {
		return nil
	}
	rules, _ := read() // the checks of the machine report the error
	for _, h := range firewall.Hosts(cfg) {
		for _, p := range slices.Concat(ServicePorts(cfg, c.Services, h.Address), hostPorts(c.Pods, cfg.Node.Name)) {
			if blocks := rules.Bypassed(h, strings.ToLower(string(p.Protocol)), uint16(p.Port), uint16(p.Target)); len(blocks) > 0 {
				p.DeniedBy = blocks[0].String()
				open = append(open, p)
			}
		}
	}
	return open
}

// ServicePorts returns the ports that Services open for all clients in the IP family of an address.
func ServicePorts(cfg config.Config, services []corev1.Service, own netip.Addr) (list []OpenPort) {
	for i := range services {
		s := &services[i]
		if !slices.ContainsFunc(s.Spec.ClusterIPs, func(ip string) bool { return strings.Contains(ip, ":") == own.Is6() }) {
			continue
		}
		ranges := apis.SourceRanges(s)
		forAll := len(ranges) == 0 || slices.ContainsFunc(ranges, func(r string) bool { return strings.HasSuffix(r, "/0") })
		isOurs := !cfg.Disabled(names.ServiceLB) && apis.SelectsServiceLB(s)
		for _, p := range s.Spec.Ports {
			add := func(kind string, port int32) {
				list = append(list, OpenPort{Port: port, Target: cmp.Or(p.TargetPort.IntVal, p.Port), Protocol: p.Protocol, Kind: kind, Namespace: s.Namespace, Name: s.Name})
			}
			if forAll && len(s.Status.LoadBalancer.Ingress) > 0 {
				add("Service", p.Port)
			}
			if p.NodePort != 0 && (forAll || !isOurs) {
				add("node port of Service", p.NodePort)
			}
		}
	}
	return list
}

func hostPorts(pods []corev1.Pod, node string) (list []OpenPort) {
	for i := range pods {
		pod := &pods[i]
		if pod.Spec.NodeName != node || pod.Spec.HostNetwork || pod.Status.Phase != corev1.PodRunning {
			continue
		}
		for _, c := range pod.Spec.Containers {
			for _, p := range c.Ports {
				if ip, _ := netip.ParseAddr(p.HostIP); p.HostPort != 0 && !ip.IsLoopback() {
					list = append(list, OpenPort{Port: p.HostPort, Target: p.ContainerPort, Protocol: p.Protocol, Kind: "host port of pod", Namespace: pod.Namespace, Name: pod.Name})
				}
			}
		}
	}
	return list
}
