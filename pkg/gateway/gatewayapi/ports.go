package gatewayapi

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

type addressRange = config.AddressRange

// site is a set of addresses: those of the nodes, or the address of a Gateway.
type site struct {
	gateway   *gateway
	own       bool
	requested string // of an own address
}

// ports assigns ports of the gateway pods to listeners, and creates a Service for each port of a
// site. The Service stores the port of the pods, so that it stays the same.
type ports struct {
	shared    *corev1.Service // of the gateway pods, nil if it does not exist
	existing  map[string]*corev1.Service
	services  []*corev1.Service
	protocols map[string]gatewayv1.ProtocolType // by the name of the Service
	used      map[int32]bool                    // ports of the gateway pods
}

func newPorts(services []*corev1.Service) *ports {
	p := &ports{existing: map[string]*corev1.Service{}, protocols: map[string]gatewayv1.ProtocolType{}, used: map[int32]bool{}}
	for _, s := range services {
		switch {
		case s.Name == names.Gateway:
			p.shared = s
		case s.Labels[routing.SourceLabel] == source && len(s.Spec.Ports) > 0:
			p.existing[s.Name] = s
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.existing)) {
		port := p.existing[name].Spec.Ports[0].TargetPort.IntVal
		if p.used[port] || port <= routing.ManagementPort || port > routing.LastPrivatePort {
			delete(p.existing, name) // a user has changed it
			continue
		}
		p.used[port] = true
	}
	return p
}

// open assigns a port of the gateway pods to a listener. It returns the Service that leads there, or
// nil if the port is not available.
func (p *ports) open(s site, l *listener) *corev1.Service {
	if p.shared == nil {
		l.pending = because(gatewayv1.ListenerReasonPending, "Service %s/%s does not exist yet", routing.Namespace, names.Gateway)
		return nil
	}
	name := s.serviceName(l.Port)
	protocol := cmp.Or(p.protocols[name], s.protocol(l.Port), l.portProtocol())
	if protocol != l.portProtocol() {
		l.accepted = because(gatewayv1.ListenerReasonPortUnavailable, "the nodes use port %d for %s; use another port, or an address of network.loadBalancerAddresses", l.Port, protocol)
		return nil
	}
	if !s.own && s.protocol(l.Port) != "" {
		l.port = l.Port
		return p.shared
	}
	existing, wanted := p.existing[name], (*corev1.Service)(nil)
	if i := slices.IndexFunc(p.services, func(s *corev1.Service) bool { return s.Name == name }); i >= 0 {
		wanted = p.services[i]
	}
	if wanted == nil {
		port := p.free()
		if existing != nil {
			port = existing.Spec.Ports[0].TargetPort.IntVal
		}
		p.used[port], p.protocols[name] = true, protocol
		wanted = p.service(s, l, port)
		p.services = append(p.services, wanted)
	}
	l.port = wanted.Spec.Ports[0].TargetPort.IntVal
	if l.Protocol == gatewayv1.HTTPSProtocolType && len(wanted.Spec.Ports) == 1 { // HTTP/3
		wanted.Spec.Ports = append(wanted.Spec.Ports, corev1.ServicePort{Name: "udp", Protocol: corev1.ProtocolUDP, Port: l.Port, TargetPort: intstr.FromInt32(l.port)})
	}
	if existing == nil {
		return wanted
	}
	return existing
}

// free returns a port that no listener uses.
func (p *ports) free() int32 {
	port := int32(routing.ManagementPort + 1)
	for p.used[port] && port < routing.LastPrivatePort {
		port++
	}
	return port
}

// protocol returns the protocol of a port that belongs to the Service of the gateway pods.
func (s site) protocol(port int32) gatewayv1.ProtocolType {
	switch {
	case s.own:
		return ""
	case port == 80:
		return gatewayv1.HTTPProtocolType
	case port == 443:
		return gatewayv1.HTTPSProtocolType
	}
	return ""
}

// serviceName returns the name of the Service for a port.
func (s site) serviceName(port int32) string {
	if !s.own {
		return fmt.Sprintf("port-%d", port)
	}
	hash := sha256.Sum256([]byte(s.gateway.parent()))
	return fmt.Sprintf("gateway-%s-%d", hex.EncodeToString(hash[:5]), port)
}

// service returns the Service for a port. It copies from the Service of the gateway pods what
// operators may have changed.
func (p *ports) service(s site, l *listener, port int32) *corev1.Service {
	template := p.shared.Spec
	service := &corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{
			Namespace: routing.Namespace, Name: s.serviceName(l.Port), Labels: map[string]string{}, Annotations: map[string]string{},
		},
		Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, Selector: template.Selector, LoadBalancerClass: template.LoadBalancerClass,
			ExternalTrafficPolicy: template.ExternalTrafficPolicy, IPFamilyPolicy: template.IPFamilyPolicy, AllocateLoadBalancerNodePorts: new(bool),
			Ports: []corev1.ServicePort{{Name: "tcp", Protocol: corev1.ProtocolTCP, Port: l.Port, TargetPort: intstr.FromInt32(port)}},
		},
	}
	if s.own {
		if i := s.gateway.Spec.Infrastructure; i != nil {
			for k, v := range i.Labels {
				service.Labels[string(k)] = string(v)
			}
			for k, v := range i.Annotations {
				if !strings.HasPrefix(string(k), "kelp.io/") { // such as that for the address of another Gateway
					service.Annotations[string(k)] = string(v)
				}
			}
		}
		service.Annotations[documents.ObjectAnnotation] = s.gateway.parent()
		if len(s.gateway.Name) <= validation.LabelValueMaxLength {
			service.Labels[gatewayv1.GatewayNameLabelKey] = s.gateway.Name
		}
		if s.requested != "" {
			service.Spec.LoadBalancerIP = s.requested
		} else {
			service.Annotations[servicelb.OwnAddress] = s.gateway.parent()
		}
	} else {
		servicelb.CopyRequest(service, p.shared)
	}
	service.Labels[routing.SourceLabel] = source
	return service
}
