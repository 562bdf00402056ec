package objects

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Website is an Ingress or a route as the gateway has it.
type Website struct {
	routing.Report
	Hosts    []Host
	Backends []Backend
	// External are its Services of the type ExternalName.
	External []ExternalBackend
	// Logins are the URLs of the services that decide about its requests.
	Logins []string
	// Shadows are its paths whose requests other sites get.
	Shadows []table.Shadow
	// Entrances are the requests with which the gate of upgrades tries it.
	Entrances []Entrance
	// OtherPaths are the entrances of its other rules, with the scheme of the first entrance.
	OtherPaths []Entrance
	// NoListener is set if the gateway has none of the listeners that it asks for.
	NoListener bool
}

// AnyHost is the name of a Host that gets the requests for all names.
const AnyHost = "*"

// Host is a host name of a Website.
type Host struct {
	Name        string          `json:"name"`
	Certificate SiteCertificate `json:"certificate,omitzero"`
}

// Backend is a port of a Service that gets requests.
type Backend struct {
	Namespace, Service, PortName string
	Endpoints                    []Endpoint
}

// ExternalBackend is a Service whose requests go to a host outside the cluster. Address is HOST:PORT.
type ExternalBackend struct{ Namespace, Service, Address string }

// Endpoint is one address of a Backend. Pod can be empty, and Port is 0 if the pod lacks a named port.
type Endpoint struct {
	Pod, IP string
	Port    int32
	Ready   bool
}

// websitesOf returns the sites in the documents of the gateway. An object can have several documents.
func websitesOf(documents []corev1.Secret, endpoints []discoveryv1.EndpointSlice, certificates siteCertificates) (list []Website) {
	byService := map[string][]discoveryv1.EndpointSlice{}
	for _, s := range endpoints {
		service := s.Namespace + "/" + s.Labels[discoveryv1.LabelServiceName]
		byService[service] = append(byService[service], s)
	}
	sites := map[string]Website{}
	for _, s := range documents {
		var route routing.Route
		if s.Labels[routing.Label] != routing.KindRoute || json.Unmarshal(s.Data[routing.Key], &route) != nil {
			continue
		}
		route.Unguard()
		key := route.Namespace + " " + route.Name + " " + route.Kind
		site := sites[key]
		site.Kind, site.Namespace, site.Name = route.Kind, route.Namespace, route.Name
		_ = json.Unmarshal(s.Data[routing.ReportKey], &site.Report) // most have none
		site.addHosts(route, certificates)
		for _, rule := range route.Rules {
			site.addBackends(rule, byService)
			for _, step := range rule.Steps {
				if step.ForwardAuth != nil && !slices.Contains(site.Logins, step.ForwardAuth.Origin) {
					site.Logins = append(site.Logins, step.ForwardAuth.Origin)
				}
			}
		}
		sites[key] = site
	}
	for _, key := range slices.Sorted(maps.Keys(sites)) {
		list = append(list, sites[key])
	}
	addReachability(list, documents)
	return list
}

func (w *Website) addHosts(route routing.Route, certificates siteCertificates) {
	for _, a := range route.Attachments {
		if len(a.Hostnames) == 0 {
			a.Hostnames = []string{AnyHost}
		}
		for _, name := range a.Hostnames {
			i := slices.IndexFunc(w.Hosts, func(h Host) bool { return h.Name == name })
			if i < 0 {
				i, w.Hosts = len(w.Hosts), append(w.Hosts, Host{Name: name})
			}
			if c := certificates.find(a, name); c.Source != "" {
				w.Hosts[i].Certificate = c
			}
		}
	}
}

func (w *Website) addBackends(rule routing.Rule, byService map[string][]discoveryv1.EndpointSlice) {
	for _, b := range rule.Backends {
		if b.Weight == 0 || b.Status != 0 {
			continue
		}
		if b.Address != "" {
			if external := (ExternalBackend{b.Namespace, b.Service, b.Address}); !slices.Contains(w.External, external) {
				w.External = append(w.External, external)
			}
			continue
		}
		known := slices.ContainsFunc(w.Backends, func(o Backend) bool {
			return o.Namespace == b.Namespace && o.Service == b.Service && o.PortName == b.PortName
		})
		if !known {
			w.Backends = append(w.Backends, Backend{b.Namespace, b.Service, b.PortName, endpointsOf(byService[b.Namespace+"/"+b.Service], b.PortName)})
		}
	}
}

// endpointsOf returns each pod once, with its IPv4 address if it has two. Like the gateway, it ignores
// DNS names, and ports of other protocols than TCP.
func endpointsOf(list []discoveryv1.EndpointSlice, portName string) (found []Endpoint) {
	slices.SortStableFunc(list, func(a, b discoveryv1.EndpointSlice) int { return cmp.Compare(a.AddressType, b.AddressType) })
	seen := map[string]bool{}
	for _, s := range list {
		if s.AddressType == discoveryv1.AddressTypeFQDN {
			continue
		}
		var port int32
		for _, p := range s.Ports {
			if ptr.Deref(p.Name, "") == portName && ptr.Deref(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP {
				port = ptr.Deref(p.Port, 0)
			}
		}
		for _, e := range s.Endpoints {
			pod := ptr.Deref(e.TargetRef, corev1.ObjectReference{}).Name
			if len(e.Addresses) > 0 && !seen[pod] && !ptr.Deref(e.Conditions.Terminating, false) {
				found, seen[pod] = append(found, Endpoint{pod, e.Addresses[0], port, ptr.Deref(e.Conditions.Ready, true)}), pod != ""
			}
		}
	}
	return found
}
