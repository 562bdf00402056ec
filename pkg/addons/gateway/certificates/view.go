package certificates

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// view returns the state according to the cache.
func (c *Controller) view() (view, error) {
	secrets, err := c.secrets.List(labels.Everything())
	if err != nil {
		return view{}, fmt.Errorf("list published documents: %w", err)
	}
	settings, _, _ := c.settings.Peek()
	v := view{now: time.Now(), acme: settings}
	var listeners []routing.Listener
	var routes []routing.Route
	provided := map[string]*x509.Certificate{} // by name of the Secret
	var automatic []*corev1.Secret
	for _, s := range secrets {
		switch s.Labels[routing.Label] {
		case routing.KindListener:
			listeners = appendDocument(listeners, s)
		case routing.KindRoute:
			routes = appendDocument(routes, s)
		case routing.KindCertificate:
			if leaf := leafOf(s.Data[corev1.TLSCertKey]); leaf != nil && v.now.Before(leaf.NotAfter) {
				provided[s.Name] = leaf
			}
		case routing.KindAutomaticCertificate:
			automatic = append(automatic, s)
		}
	}
	v.stored = stored(automatic)
	v.hosts = hostsOf(listeners, routes, func(l routing.Listener, host string) bool {
		return slices.ContainsFunc(l.Certificates, func(name string) bool {
			leaf := provided[name]
			return leaf != nil && leaf.VerifyHostname(host) == nil
		})
	})
	return v, nil
}

// appendDocument appends the document in a Secret, unless it is invalid.
func appendDocument[T any](list []T, s *corev1.Secret) []T {
	var document T
	if json.Unmarshal(s.Data[routing.Key], &document) != nil {
		return list
	}
	return append(list, document)
}

// trim removes from Secrets what is not needed before they are cached, such as keys.
func trim(o any) (any, error) {
	if s, ok := o.(*corev1.Secret); ok {
		s.ManagedFields = nil
		delete(s.Data, corev1.TLSPrivateKeyKey)
	}
	return o, nil
}
