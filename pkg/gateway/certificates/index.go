package certificates

import (
	"crypto/x509"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/multimap"
)

// listenerKey identifies a listener.
type listenerKey struct{ parent, name string }

// listener is a listener with the set of its certificates.
type listener struct {
	routing.Listener // without Certificates
	certificates     map[string]bool
}

// route is a routing.Route without its rules, which are most of it.
type route struct {
	Kind        string               `json:"kind"`
	Namespace   string               `json:"namespace"`
	Name        string               `json:"name"`
	Created     time.Time            `json:"created"`
	Issuer      routing.Issuer       `json:"issuer"`
	Attachments []routing.Attachment `json:"attachments"`
	Domains     []string             `json:"domains"`
}

// index contains the listeners, routes and provided certificates. It decodes each Secret once, and
// records the host names that a change can affect. Its strings are names of Secrets, unless noted.
type index struct {
	listeners map[string]*listener
	routes    map[string]*route
	provided  map[string]*x509.Certificate

	users    multimap.Map[string, string]      // routes and listeners, by host name
	attached multimap.Map[listenerKey, string] // routes
	byKey    multimap.Map[listenerKey, string] // listeners
	covering multimap.Map[string, string]      // provided certificates, by the names in them
	covered  multimap.Map[string, string]      // host names, by the names in certificates that cover them

	affected map[string]bool // host names
}

func newIndex() *index {
	return &index{
		listeners: map[string]*listener{}, routes: map[string]*route{}, provided: map[string]*x509.Certificate{}, affected: map[string]bool{},
		users: multimap.Map[string, string]{}, covering: multimap.Map[string, string]{}, covered: multimap.Map[string, string]{},
		attached: multimap.Map[listenerKey, string]{}, byKey: multimap.Map[listenerKey, string]{},
	}
}

// set replaces the content of a Secret. It is nil after a deletion. Invalid documents count as missing.
func (x *index) set(name string, s *corev1.Secret) {
	var l *listener
	var r *route
	var leaf *x509.Certificate
	if s != nil {
		switch s.Labels[routing.Label] {
		case routing.KindListener:
			l = decode[listener](s)
		case routing.KindRoute:
			r = decode[route](s)
		case routing.KindCertificate:
			leaf = leafOf(s.Data[corev1.TLSCertKey])
		}
	}
	if l != nil {
		l.certificates = make(map[string]bool, len(l.Certificates))
		for _, certificate := range l.Certificates {
			l.certificates[certificate] = true
		}
		l.Certificates = nil
	}
	if x.changeCertificates(x.listeners[name], l) {
		return
	}
	x.link(name, false)
	put(x.listeners, name, l)
	put(x.routes, name, r)
	put(x.provided, name, leaf)
	x.link(name, true)
}

func decode[T any](s *corev1.Secret) *T {
	document := new(T)
	if json.Unmarshal(s.Data[routing.Key], document) != nil {
		return nil
	}
	return document
}

func put[T any](m map[string]*T, name string, value *T) {
	if m[name] = value; value == nil {
		delete(m, name)
	}
}

// changeCertificates updates a listener if only its certificates differ, and reports whether they do.
// That of Ingresses has all their certificates and routes.
func (x *index) changeCertificates(l, now *listener) bool {
	if l == nil || now == nil || !reflect.DeepEqual(l.Listener, now.Listener) {
		return false
	}
	for _, names := range []map[string]bool{l.certificates, now.certificates} {
		for name := range names {
			if l.certificates[name] != now.certificates[name] {
				x.affectCovered(x.provided[name])
			}
		}
	}
	l.certificates = now.certificates
	return true
}

// link adds the current content of a Secret to the maps that lead to it, or removes it from them.
func (x *index) link(name string, present bool) {
	if l := x.listeners[name]; l != nil {
		key := listenerKey{l.Parent, l.Name}
		x.byKey.Set(key, name, present)
		x.use(l.Hostname, name, present)
		for attached := range x.attached[key] {
			for _, host := range hostnamesOn(l.Listener, x.routes[attached].document()) {
				x.affected[host] = true
			}
		}
	}
	if r := x.routes[name]; r != nil {
		for _, a := range r.Attachments {
			x.attached.Set(listenerKey{a.Parent, a.Listener}, name, present)
			for _, host := range slices.Concat(a.Hostnames, r.Domains) {
				x.use(host, name, present)
			}
		}
	}
	for _, subject := range subjectsOf(x.provided[name]) {
		x.covering.Set(subject, name, present)
	}
	x.affectCovered(x.provided[name])
}

// use records whether a route or a listener has a host name.
func (x *index) use(host, user string, present bool) {
	if host == "" {
		return
	}
	x.affected[host] = true
	x.users.Set(host, user, present)
	for _, subject := range subjectsFor(host) {
		x.covered.Set(subject, host, len(x.users[host]) > 0)
	}
}

// affectCovered records the host names that a certificate covers. It can be nil.
func (x *index) affectCovered(leaf *x509.Certificate) {
	for _, subject := range subjectsOf(leaf) {
		maps.Copy(x.affected, x.covered[subject])
	}
}

// host returns a host name if it needs an automatic certificate.
func (x *index) host(name string, now time.Time) (host, bool) {
	var routes []routing.Route
	concerned := map[string]bool{} // listeners
	for _, user := range slices.Sorted(maps.Keys(x.users[name])) {
		r := x.routes[user]
		if r == nil {
			concerned[user] = true
			continue
		}
		routes = append(routes, r.document())
		for _, a := range r.Attachments {
			maps.Copy(concerned, x.byKey[listenerKey{a.Parent, a.Listener}])
		}
	}
	var listeners []routing.Listener
	covers := map[listenerKey]bool{}
	for _, secret := range slices.Sorted(maps.Keys(concerned)) {
		l := x.listeners[secret]
		listeners, covers[listenerKey{l.Parent, l.Name}] = append(listeners, l.Listener), x.covers(l, name, now)
	}
	found := hostsOf(listeners, routes, func(l routing.Listener, other string) bool {
		return other != name || covers[listenerKey{l.Parent, l.Name}]
	})
	if len(found) == 0 {
		return host{}, false
	}
	return found[0], true
}

// covers reports whether a listener has a valid certificate for a host name.
func (x *index) covers(l *listener, host string, now time.Time) bool {
	for _, subject := range subjectsFor(host) {
		for name := range x.covering[subject] {
			if leaf := x.provided[name]; l.certificates[name] && now.Before(leaf.NotAfter) && leaf.VerifyHostname(host) == nil {
				return true
			}
		}
	}
	return false
}

func (r *route) document() routing.Route {
	return routing.Route{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, Created: r.Created, Issuer: r.Issuer, Attachments: r.Attachments, Domains: r.Domains}
}
