package gatewayapi

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/multimap"
)

// compiler contains what is known about a State.
type compiler struct {
	state    State
	result   Result
	gateways []*gateway
	sets     map[string]*listenerSet // by namespace and name, those whose Gateway is ours
	ports    *ports
	policies policies
	errs     []error

	used    map[routeID]*usage
	current *usage                        // of the route that is being compiled
	readers multimap.Map[string, routeID] // by the namespace and name of the Services that they have read
}

func newResult() Result { return Result{Documents: documents.Set{Source: source}} }

// Compile computes what the gateway pods serve and what statuses the objects have. An invalid
// object affects no others. Errors are about documents that could not be encoded.
func Compile(state State) (Result, error) {
	return compileAll(state).finish()
}

// compileAll returns a compiler that has compiled all objects.
func compileAll(state State) *compiler {
	c := &compiler{state: state, result: newResult(), sets: map[string]*listenerSet{}, used: map[routeID]*usage{}, readers: multimap.Map[string, routeID]{}}
	c.policies = c.readPolicies()
	classes := c.acceptClasses()
	for _, g := range byAge(state.Gateways) {
		if classes[string(g.Spec.GatewayClassName)] {
			c.gateways = append(c.gateways, c.newGateway(g))
		}
	}
	c.addListenerSets()
	c.ports = newPorts(state.GatewayServices)
	for _, g := range c.gateways {
		c.checkListeners(g)
		c.place(g)
	}
	c.result.Services = c.ports.services
	c.routes()
	for _, g := range c.gateways {
		c.publish(g)
	}
	return c
}

// gateway is a Gateway with the listeners of its ListenerSets.
type gateway struct {
	*gatewayv1.Gateway
	listeners []*listener // in the order of their priority

	parameters, references, address problem
	addresses                       []gatewayv1.GatewayStatusAddress
	// client is the name of the certificate for backends, and insecure is set if clients need no
	// valid certificate.
	client   string
	insecure bool
}

// parent returns the name of the Gateway in documents.
func (g *gateway) parent() string { return "Gateway/" + keyOf(g) }

func (c *compiler) newGateway(g *gatewayv1.Gateway) *gateway {
	n := &gateway{Gateway: g}
	for _, l := range g.Spec.Listeners {
		n.listeners = append(n.listeners, &listener{Listener: l, id: string(l.Name), owner: referrer{"Gateway", g.Namespace}})
	}
	if i := g.Spec.Infrastructure; i != nil && i.ParametersRef != nil {
		n.parameters = because(gatewayv1.GatewayReasonInvalidParameters, "%s %s is not supported: kelp has no parameters for Gateways", i.ParametersRef.Kind, i.ParametersRef.Name)
	}
	if tls := g.Spec.TLS; tls != nil && tls.Backend != nil && tls.Backend.ClientCertificateRef != nil {
		var secret *corev1.Secret
		secret, n.references = c.certificate(referrer{"Gateway", g.Namespace}, *tls.Backend.ClientCertificateRef, string(gatewayv1.GatewayReasonInvalidClientCertificateRef))
		if secret != nil {
			n.client = c.addCertificate(secret)
		}
	}
	return n
}

// addCertificate adds a certificate to the documents and returns its name there.
func (c *compiler) addCertificate(s *corev1.Secret) string {
	return c.result.Documents.AddCertificate(routing.KindCertificate, s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey], "Secret", s.Namespace, s.Name)
}

// publish adds the documents of the listeners that can be served.
func (c *compiler) publish(g *gateway) {
	issuer, _ := routing.IssuerOf(g.Annotations) // an invalid annotation selects the default
	for _, l := range g.listeners {
		if !l.served() {
			continue
		}
		c.errs = append(c.errs, c.result.Documents.AddListener(routing.Listener{
			Parent: g.parent(), Name: l.id, Port: l.port, PublicPort: l.Port, Protocol: routing.Protocol(l.portProtocol()), TLSMode: l.mode(),
			Hostname: string(ptr.Deref(l.Hostname, "")), Certificates: l.certificates, Issuer: issuer, ClientCAs: l.clientCAs, ClientCertificateOptional: l.optional,
		}))
	}
}

// changed adds an object with a new status to the result.
func (c *compiler) changed(o metav1.Object) { c.result.Changed = append(c.result.Changed, o) }
