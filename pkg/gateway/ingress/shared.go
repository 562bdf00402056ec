package ingress

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/ingress/snippet"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// ingress-nginx has one server for each host name, so these settings and clientCASecret of one Ingress
// also apply to the others with that name.
const (
	sharedTLS     = "tls"
	serverSnippet = "server-snippet"
)

// sharedHost is what other Ingresses set for a host name.
type sharedHost struct {
	tls   bool
	steps []routing.Step // limit access
}

var unavailable = []routing.Step{{Respond: &routing.Response{Status: http.StatusServiceUnavailable}}}

func sharedKey(setting, host string) string { return key("Host", setting, host) }

// sharedKeys returns a key for each setting that an Ingress has for a whole host name.
func sharedKeys(in *networkingv1.Ingress) (keys []string) {
	if tooLarge(in) {
		return nil
	}
	mode := in.Annotations[nginxPrefix+"auth-tls-verify-client"]
	certificate := in.Annotations[nginxPrefix+clientCASecret] != "" && mode != "off" && !strings.HasPrefix(mode, "optional")
	for _, r := range in.Spec.Rules {
		for setting, has := range map[string]bool{sharedTLS: hasTLS(in, r.Host), clientCASecret: certificate, serverSnippet: in.Annotations[nginxPrefix+serverSnippet] != ""} {
			if has && r.Host != "" {
				keys = append(keys, sharedKey(setting, r.Host))
			}
		}
	}
	return keys
}

// siblings returns the other Ingresses of a list that have the class of s, the oldest first.
func siblings(s source, list []*networkingv1.Ingress, classes []*networkingv1.IngressClass) []*networkingv1.Ingress {
	list = slices.DeleteFunc(slices.Clone(list), func(in *networkingv1.Ingress) bool {
		other := source{Ingress: in}
		return other.key() == s.key() || in.DeletionTimestamp != nil || other.className(classes) != s.className(classes)
	})
	slices.SortFunc(list, func(a, b *networkingv1.Ingress) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return list
}

// sharedBy returns what other Ingresses set for a host.
func (c *compiler) sharedBy(host string) sharedHost {
	h, known := c.shared[host]
	if known || host == "" || c.found.sharing == nil || !c.class.is(nginxClass) || onlyChallenges(c.in) {
		return h
	}
	h.tls = !hasTLS(c.in, host) && len(c.found.sharing(sharedKey(sharedTLS, host))) > 0
	if other := c.firstWith(serverSnippet, host); other != nil && other.Annotations[nginxPrefix+serverSnippet] != c.all[nginxPrefix+serverSnippet] {
		if steps := c.limitsOf(other); len(steps) > 0 && c.trusts(other, serverSnippet, host) {
			h.steps = steps
		}
	}
	if len(h.steps)*countRules(c.in) > maxSteps || slices.ContainsFunc(h.steps, func(s routing.Step) bool { return s.Respond == unavailable[0].Respond }) {
		c.failf("requests for %s get the status 503: the server-snippet of another Ingress limits access to this host name, and is not supported", host)
		h.steps = unavailable
	}
	if other := c.firstWith(clientCASecret, host); other != nil && c.nginx(clientCASecret) == "" && c.trusts(other, clientCASecret, host) {
		c.failf("requests for %s get the status 503: the Ingress %s requires client certificates for this host name: copy its annotations auth-tls-*", host, other.Name)
		h.steps = unavailable
	}
	c.shared[host] = h
	return h
}

// firstWith returns the oldest other Ingress with a setting for a host, or nil. It prefers those of the
// same namespace.
func (c *compiler) firstWith(setting, host string) *networkingv1.Ingress {
	list := c.found.sharing(sharedKey(setting, host))
	if len(list) == 0 {
		return nil
	}
	return list[max(0, slices.IndexFunc(list, func(in *networkingv1.Ingress) bool { return in.Namespace == c.in.Namespace }))]
}

// trusts reports whether the limits of another Ingress apply. A user must not close the sites of others.
func (c *compiler) trusts(other *networkingv1.Ingress, setting, host string) bool {
	if other.Namespace != c.in.Namespace {
		c.problemf("the %s of an Ingress in another namespace does not limit access to these paths of %s, unlike in ingress-nginx: copy it", setting, host)
	}
	return other.Namespace == c.in.Namespace
}

// limitsOf returns the steps with which the server-snippet of another Ingress rejects requests. Its
// locations that answer by themselves are rules of the host already.
func (c *compiler) limitsOf(other *networkingv1.Ingress) []routing.Step {
	s, own := snippet.Translate(other.Annotations[nginxPrefix+serverSnippet], snippet.Options{}), newCompiler(other, c.class, objects{})
	rejecting := func(steps []routing.Step) []routing.Step {
		// What remains answers under a condition, or with an error.
		return slices.DeleteFunc(steps, func(s routing.Step) bool {
			return s.Respond == nil || s.When == nil && s.Respond.Status < http.StatusBadRequest || s.Optional
		})
	}
	steps := rejecting(s.Rewrite)
	for _, l := range s.Locations {
		if l.Closed == nil && !l.Answers() {
			steps = slices.Concat(steps, l.Limit(rejecting(l.Rewrite)), l.Limit(own.accessSteps(l.Access)))
		}
	}
	if len(c.base.AllowedSources) == 0 { // as in nginx, the list of a location replaces that of the server
		steps = append(steps, own.accessSteps(s.Access)...)
	}
	if s.Closed != nil || own.rejected {
		return unavailable
	}
	return steps
}

// onlyChallenges reports whether an Ingress is one with which cert-manager answers an ACME server.
func onlyChallenges(in *networkingv1.Ingress) bool {
	return in.Spec.DefaultBackend == nil && !slices.ContainsFunc(in.Spec.Rules, func(r networkingv1.IngressRule) bool {
		return r.HTTP == nil || slices.ContainsFunc(r.HTTP.Paths, func(p networkingv1.HTTPIngressPath) bool {
			return !strings.HasPrefix(p.Path, "/.well-known/acme-challenge/")
		})
	})
}
