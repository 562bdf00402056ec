package objects

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/certificates"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
)

// SiteCertificate describes a certificate of the gateway, without its key.
type SiteCertificate struct {
	// Source is acme, internal, or Secret/NAMESPACE/NAME.
	Source    string    `json:"source"`
	Names     []string  `json:"names"`
	NotBefore time.Time `json:"notBefore"`
	NotAfter  time.Time `json:"notAfter"`
}

// Covers reports whether the certificate is for a host name.
func (c SiteCertificate) Covers(host string) bool {
	_, domain, _ := strings.Cut(host, ".")
	return slices.ContainsFunc(c.Names, func(name string) bool {
		below, wildcard := strings.CutPrefix(name, "*.")
		if wildcard {
			return strings.EqualFold(below, domain)
		}
		return strings.EqualFold(name, host)
	})
}

// siteCertificates has the certificates in the documents of the gateway.
type siteCertificates struct {
	now        time.Time
	ofListener map[[2]string][]SiteCertificate // by parent and name, for those that terminate TLS
	automatic  []SiteCertificate
	byName     map[string][]SiteCertificate // the automatic ones, by each of their names
	provided   map[string][]SiteCertificate // by the name of their document
	naming     map[string][]*routing.Route  // by each of their NamedHosts
}

func certificatesOf(all []corev1.Secret, now time.Time) siteCertificates {
	found := siteCertificates{now: now, ofListener: map[[2]string][]SiteCertificate{}}
	own := map[string][]SiteCertificate{}
	found.provided = own
	found.naming = routesByHost(all)
	found.byName = map[string][]SiteCertificate{}
	for _, s := range all {
		chain, err := pki.ParseChain(s.Data[corev1.TLSCertKey])
		if err != nil || len(chain) == 0 {
			continue
		}
		c := SiteCertificate{s.Annotations[documents.ObjectAnnotation], chain[0].DNSNames, chain[0].NotBefore, chain[0].NotAfter}
		if len(c.Names) == 0 {
			c.Names = []string{chain[0].Subject.CommonName}
		}
		if status, automatic := certificates.StatusOf(&s); automatic {
			if c.Source = "acme"; status.Server == "" {
				c.Source = "internal"
			}
			found.automatic = append(found.automatic, c)
			for _, name := range c.Names {
				found.byName[name] = append(found.byName[name], c)
			}
		} else {
			own[s.Name] = []SiteCertificate{c}
		}
	}
	for _, s := range all {
		var l routing.Listener
		isListener := s.Labels[routing.Label] == routing.KindListener && json.Unmarshal(s.Data[routing.Key], &l) == nil
		if isListener && l.Protocol == routing.HTTPS && l.TLSMode != routing.Passthrough {
			var list []SiteCertificate
			for _, name := range l.Certificates {
				list = append(list, own[name]...)
			}
			found.ofListener[[2]string{l.Parent, l.Name}] = list
		}
	}
	return found
}

func routesByHost(all []corev1.Secret) map[string][]*routing.Route {
	byHost := map[string][]*routing.Route{}
	for _, s := range all {
		var route routing.Route
		if s.Labels[routing.Label] != routing.KindRoute || json.Unmarshal(s.Data[routing.Key], &route) != nil {
			continue
		}
		for _, host := range route.NamedHosts() {
			byHost[host] = append(byHost[host], &route)
		}
	}
	return byHost
}

// find returns the certificate for a host, or the zero value. Like the gateway, it prefers a Secret
// that has not expired, that of the host's own Ingress, and an exact name.
func (s siteCertificates) find(a routing.Attachment, host string) SiteCertificate {
	own, encrypted := s.ofListener[[2]string{a.Parent, a.Listener}]
	if !encrypted {
		return SiteCertificate{}
	}
	covers := func(c SiteCertificate) bool { return c.Covers(host) }
	valid := func(c SiteCertificate) bool { return c.Covers(host) && s.now.Before(c.NotAfter) }
	exact := func(c SiteCertificate) bool { return slices.Contains(c.Names, host) && valid(c) }
	type choice struct {
		list []SiteCertificate
		fits func(SiteCertificate) bool
	}
	var choices []choice
	for _, group := range routing.OwnCertificates(host, func(name string) []*routing.Route { return s.naming[name] }) {
		var named []SiteCertificate
		for _, name := range group {
			named = append(named, s.provided[name]...)
		}
		choices = append(choices, choice{named, exact}, choice{named, valid})
	}
	choices = append(choices, []choice{{own, exact}, {own, valid}, {s.byName[host], exact}, {s.automatic, covers}, {own, covers}}...)
	for _, choice := range choices {
		if i := slices.IndexFunc(choice.list, choice.fits); i >= 0 {
			return choice.list[i]
		}
	}
	return SiteCertificate{}
}

// secrets returns the certificates of users that a listener has.
func (s siteCertificates) secrets() []SiteCertificate {
	list := slices.Concat(slices.Collect(maps.Values(s.ofListener))...)
	slices.SortFunc(list, func(a, b SiteCertificate) int { return strings.Compare(a.Source, b.Source) })
	return slices.CompactFunc(list, func(a, b SiteCertificate) bool { return a.Source == b.Source })
}
