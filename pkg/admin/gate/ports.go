package gate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

const (
	// connectTimeout limits the connection to one address.
	connectTimeout = 3 * time.Second
	// maxPorts limits the ports of a Service, and maxAddresses its addresses.
	maxPorts, maxAddresses = 10, 5
	// mysqlPort is left out, because MySQL and MariaDB block a host after 100 connections without a login.
	mysqlPort = 3306
)

// frontDoor is the way of visitors to the gateway's pods, which the requests for sites do not take.
var frontDoor = apis.Application{ID: "Service/" + routing.Namespace + "/" + names.Gateway, URL: apis.TCPScheme}

// port is a connection to a LoadBalancer Service. Only one of its addresses must accept the connection, because
// a server cannot reach addresses behind a NAT.
type port struct {
	cluster.Seen
	addresses []string
}

// portsOf returns the gateway's Service, and the TCP ports of the other LoadBalancer Services that have pods.
func portsOf(e observe.Evidence, verdicts []issue.Verdict) (list []port) {
	counts := map[string]bool{}
	for _, v := range verdicts { // only whether it has a verdict
		counts[v.ID()] = !v.Silenced
	}
	unsteady := unsteadyPods(e, verdicts)
	pods := e.Graph()
	parked := parkedServices(e)
	gateway := port{Seen: cluster.Seen{Application: frontDoor}}
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		id := "Service/" + s.Namespace + "/" + s.Name
		if id == frontDoor.ID {
			gateway.addresses = addressesOf(s, tcpPortsOf(s, nil)...)
		}
		ready := pods.ReadyPodsOf(s)
		isLeftOut := !counts[id] || parked[s.Namespace+"/"+s.Name]
		if s.Spec.Type != corev1.ServiceTypeLoadBalancer || isLeftOut || selectsClients(s, ready, e.Cluster.Policies) {
			continue
		}
		isUnsteady := slices.ContainsFunc(ready, func(p *corev1.Pod) bool { return unsteady[p.Namespace+"/"+p.Name] })
		for _, number := range tcpPortsOf(s, ready) {
			a := apis.Application{ID: id, URL: fmt.Sprintf("%s:%d", apis.TCPScheme, number)}
			list = append(list, port{Seen: cluster.Seen{Application: a, Unsteady: isUnsteady}, addresses: addressesOf(s, number)})
		}
	}
	if len(e.Cluster.Websites) > 0 {
		list = append(list, gateway)
	}
	return list
}

// selectsClients reports whether a Service may accept one server and reject another server. A change of the
// leader would then look like a failure.
func selectsClients(s *corev1.Service, pods []*corev1.Pod, policies []networkingv1.NetworkPolicy) bool {
	if len(apis.SourceRanges(s)) > 0 {
		return true
	}
	for _, policy := range policies {
		if policy.Namespace != s.Namespace || !slices.Contains(policy.Spec.PolicyTypes, networkingv1.PolicyTypeIngress) {
			continue
		}
		selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
		if err != nil || slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return selector.Matches(labels.Set(p.Labels)) }) {
			return true
		}
	}
	return false
}

func tcpPortsOf(s *corev1.Service, pods []*corev1.Pod) (numbers []int32) {
	for _, p := range s.Spec.Ports {
		if p.Protocol == corev1.ProtocolTCP && !isMySQL(p, pods) && len(numbers) < maxPorts {
			numbers = append(numbers, p.Port)
		}
	}
	return numbers
}

func isMySQL(p corev1.ServicePort, pods []*corev1.Pod) bool {
	name := p.Name + " " + p.TargetPort.StrVal + " " + ptr.Deref(p.AppProtocol, "")
	isNamed := strings.Contains(name, "mysql") || strings.Contains(name, "mariadb")
	if isNamed || p.Port == mysqlPort || p.TargetPort.IntVal == mysqlPort {
		return true
	}
	isTarget := func(named corev1.ContainerPort) bool {
		return named.Name != "" && named.Name == p.TargetPort.StrVal && named.ContainerPort == mysqlPort
	}
	for _, pod := range pods {
		for _, c := range pod.Spec.Containers {
			if slices.ContainsFunc(c.Ports, isTarget) {
				return true
			}
		}
	}
	return false
}

func addressesOf(s *corev1.Service, numbers ...int32) (list []string) {
	ingress := s.Status.LoadBalancer.Ingress
	for _, at := range ingress[:min(len(ingress), maxAddresses)] {
		for _, number := range numbers {
			if at.IP != "" {
				list = append(list, net.JoinHostPort(at.IP, fmt.Sprint(number)))
			}
		}
	}
	return list
}

// connectAll opens at most one connection to each port, and sends nothing.
func connectAll(ctx context.Context, ports []port) (list []cluster.Seen) {
	connect := func(ctx context.Context, p port) (struct{}, error) { return struct{}{}, connectToAny(ctx, p.addresses) }
	for _, a := range fanout.Ask(ctx, ports, 0, connect) {
		seen := a.Machine.Seen
		if a.Err != nil {
			seen.Fault = a.Err.Error()
			seen.IsDown = true
		}
		list = append(list, seen)
	}
	return list
}

func connectToAny(ctx context.Context, addresses []string) error {
	err := errors.New("it has no address")
	dialer := net.Dialer{Timeout: connectTimeout}
	for _, address := range addresses {
		var conn net.Conn
		conn, err = dialer.DialContext(ctx, "tcp", address)
		if err == nil {
			return conn.Close()
		}
	}
	return err
}
