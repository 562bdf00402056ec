package ingress

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// backendOptions are the settings for connections to backends.
type backendOptions struct {
	protocol    string // such as HTTPS; empty if the Service decides
	tls         routing.BackendTLS
	passthrough bool
}

func (c *compiler) readBackendOptions() {
	c.backend = backendOptions{protocol: strings.ToUpper(c.nginx("backend-protocol")), tls: routing.BackendTLS{SkipVerify: true}}
	verify, name, reference := c.enabled("proxy-ssl-verify", false), c.nginx("proxy-ssl-name"), c.nginx(backendCASecret)
	c.backend.tls.ServerName = name
	if !slices.Contains([]string{"", "HTTP", "HTTPS", "GRPC", "GRPCS", "FCGI", "AJP"}, c.backend.protocol) {
		c.problemf("backend-protocol: %q is not HTTP, HTTPS, GRPC or GRPCS", c.backend.protocol)
	}
	if c.backend.passthrough = c.enabled("ssl-passthrough", false); c.backend.passthrough && c.class.name == nginxClass {
		c.backend.protocol = cmp.Or(c.backend.protocol, "HTTPS")
	}
	secret := c.found.secrets[localName(c.in, reference)]
	if checkCertificate(secret) == nil {
		c.backend.tls.ClientCertificate = c.set.AddCertificate(routing.KindCertificate, secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], ingressKind, c.in.Namespace, c.in.Name)
	} else if reference != "" && secret == nil && !verify {
		c.problemf("%s: %q is not a Secret in the namespace of the Ingress", backendCASecret, reference)
	}
	if !verify {
		return
	}
	if secret == nil || len(secret.Data["ca.crt"]) == 0 {
		c.rejectf("%s: %q is not a Secret in the namespace of the Ingress with the key ca.crt", backendCASecret, reference)
		return
	}
	c.backend.tls.SkipVerify, c.backend.tls.CAs = false, string(secret.Data["ca.crt"])
}

// passThrough makes a rule pass TLS connections to its backend, if the Ingress asks for it and the
// gateway need not see the requests. An external name could lead back to the gateway, in a loop.
func (c *compiler) passThrough(rule *routing.Rule, host, path string, to routing.Backend) {
	switch {
	case !c.backend.passthrough:
	case c.class.name != nginxClass:
		c.problemf("ssl-passthrough has an effect only in the class nginx")
	case limitsAccess(rule) || len(c.locations) > 0 || len(c.class.sources) > 0:
		c.problemf("ssl-passthrough has no effect, because the gateway must check the requests")
	case host == "" || len(path) > 1 || to.Address != "":
		c.problemf("ssl-passthrough has an effect only for the path / of a host name, and a Service with pods")
	default:
		rule.Passthrough = true
	}
}

// backendFor returns the backend of a path. If it does not exist, its requests get the status 503.
func (c *compiler) backendFor(b networkingv1.IngressBackend) routing.Backend {
	backend, err := c.resolve(b)
	if err != nil {
		c.failf("requests get the status 503: %s", err)
		return routing.Backend{Weight: 1, Namespace: c.in.Namespace, Status: http.StatusServiceUnavailable}
	}
	return backend
}

func (c *compiler) resolve(b networkingv1.IngressBackend) (routing.Backend, error) {
	if b.Service == nil {
		return routing.Backend{}, fmt.Errorf("the backend kind %s is not supported; use a Service", b.Resource.Kind)
	}
	s := c.found.services[b.Service.Name]
	if s == nil {
		to := routing.Reference{Kind: serviceKind, Namespace: c.in.Namespace, Name: b.Service.Name}
		return routing.Backend{}, to.Errorf("the Service %s does not exist", to.Name)
	}
	return c.resolvePort(s, b.Service.Port)
}

func (c *compiler) resolvePort(s *corev1.Service, wanted networkingv1.ServiceBackendPort) (routing.Backend, error) {
	if err := c.checkService(s); err != nil {
		return routing.Backend{}, err
	}
	selected := func(p corev1.ServicePort) bool {
		if wanted.Name != "" {
			return p.Name == wanted.Name
		}
		return p.Port == wanted.Number
	}
	i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool {
		return selected(p) && cmp.Or(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP
	})
	if i < 0 && slices.ContainsFunc(s.Spec.Ports, selected) {
		return routing.Backend{}, fmt.Errorf("the port %s of the Service %s does not have the protocol TCP", cmp.Or(wanted.Name, strconv.Itoa(int(wanted.Number))), s.Name)
	}
	port := corev1.ServicePort{Port: wanted.Number}
	if i >= 0 {
		port = s.Spec.Ports[i]
	} else if s.Spec.Type != corev1.ServiceTypeExternalName || wanted.Number == 0 {
		to := routing.Reference{Kind: serviceKind, Namespace: s.Namespace, Name: s.Name}
		to.Port = cmp.Or(wanted.Name, strconv.Itoa(int(wanted.Number)))
		return routing.Backend{}, to.Errorf("the Service %s has no port %s", to.Name, to.Port)
	}
	if namespace, name, found := aliasOf(s, c.found.domain); found {
		return c.resolveAlias(namespace, name, port.Port)
	}
	backend := routing.Backend{Weight: 1, Namespace: s.Namespace, Service: s.Name, PortName: port.Name}
	var err error
	if backend.Protocol, backend.TLS, err = c.protocol(s, port); err != nil {
		return backend, err
	}
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		backend.Address, err = externalAddress(s, port.Port, c.found.domain)
		if backend.TLS != nil {
			backend.TLS.ServerName = cmp.Or(c.backend.tls.ServerName, strings.TrimSuffix(s.Spec.ExternalName, "."))
		}
	}
	return backend, err
}

// annotationsOf returns the annotations of a Service. Traefik ignores the case of their names, as in
// service.serversScheme.
func (c *compiler) annotationsOf(s *corev1.Service) map[string]string {
	if !c.class.is(traefikClass) {
		return s.Annotations
	}
	lower := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(s.Annotations)) {
		lower[strings.ToLower(name)] = s.Annotations[name]
	}
	return lower
}

// protocol returns how to connect to a port. Without an annotation, ingress-nginx uses HTTP. For other
// classes it depends on the Service as in Traefik: its port 443, and ports whose name starts with https,
// use TLS.
func (c *compiler) protocol(s *corev1.Service, port corev1.ServicePort) (routing.BackendProtocol, *routing.BackendTLS, error) {
	name := c.backend.protocol
	if !c.class.is(nginxClass) {
		name = cmp.Or(name, strings.ToUpper(c.annotationsOf(s)[traefikPrefix+"service.serversscheme"]))
	}
	if c.class.name == nginxClass {
		name = cmp.Or(name, "HTTP")
	}
	if name == "" && port.AppProtocol != nil {
		name = strings.ToUpper(strings.TrimPrefix(*port.AppProtocol, "kubernetes.io/"))
	}
	if name == "" && (port.Port == 443 || strings.HasPrefix(port.Name, "https")) {
		name = "HTTPS"
	}
	switch name {
	case "GRPC", "H2C":
		return routing.BackendH2C, nil, nil
	case "HTTPS", "GRPCS", "WSS":
		tls := c.backend.tls
		if !tls.SkipVerify {
			tls.ServerName = cmp.Or(tls.ServerName, s.Name+"."+s.Namespace+".svc")
		}
		return routing.BackendHTTP1, &tls, nil
	case "FCGI", "AJP":
		return routing.BackendHTTP1, nil, fmt.Errorf("the protocol %s is not supported", name)
	}
	return routing.BackendHTTP1, nil, nil
}

// externalAddress returns the address of a Service of type ExternalName. A user must not reach
// Services of other namespaces through the gateway, which their network policies may allow.
func externalAddress(s *corev1.Service, port int32, domain string) (string, error) {
	name := strings.ToLower(strings.TrimSuffix(s.Spec.ExternalName, "."))
	_, notAddress := netip.ParseAddr(name)
	if notAddress == nil || !strings.Contains(name, ".") || strings.HasSuffix(name, ".localhost") || strings.HasSuffix("."+name, "."+domain) || strings.HasSuffix(name, ".svc") {
		return "", fmt.Errorf("the external name %s of Service %s is not a DNS name outside the cluster: use NAME.NAMESPACE.svc for a Service, and a Service with an EndpointSlice for an IP address", s.Spec.ExternalName, s.Name)
	}
	return net.JoinHostPort(name+".", strconv.Itoa(int(port))), nil // the dot prevents the search domains of the cluster
}
