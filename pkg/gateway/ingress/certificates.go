package ingress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// The listeners of Ingresses.
const (
	listenerHTTP  = "http"
	listenerHTTPS = "https"
)

var listenerNames = []string{listenerHTTP, listenerHTTPS}

// publishListener publishes a listener. That for HTTPS has the certificates of all Ingresses.
func (r *reconciler) publishListener(ctx context.Context, name string) error {
	s := r.currentSettings()
	l := routing.Listener{Parent: ingressKind, Name: name, Port: 80, PublicPort: 80, Protocol: routing.HTTP, Settings: &s.http}
	if name == listenerHTTPS {
		l.Port, l.PublicPort, l.Protocol, l.Certificates = 443, 443, routing.HTTPS, r.certificates()
		l.Settings = &s.https
		r.addSharedCertificates(&l, s)
	}
	set := newSet()
	if err := set.AddListener(l); err != nil {
		return err
	}
	if name == listenerHTTP {
		set.AddSettings(l, s.reports)
	}
	return r.publish(ctx, key(ingressKind, name), set)
}

// addSharedCertificates adds the certificates of the settings, after those that Ingresses name.
func (r *reconciler) addSharedCertificates(l *routing.Listener, s settings) {
	for _, object := range s.certificates {
		for _, published := range r.publishedFor(object) {
			if !slices.Contains(l.Certificates, published.Name) {
				l.Certificates = append(l.Certificates, published.Name)
			}
			if object == s.defaultCertificate {
				l.DefaultCertificate = published.Name
			}
		}
	}
}

// usedCertificate is a published certificate with the creation time of the oldest Ingress that uses it.
type usedCertificate struct {
	name string
	used time.Time
}

// usedCertificates remembers the result of usedCertificatesOf for each Secret, until the Secret's document or one
// of its Ingresses changes.
type usedCertificates struct {
	mu       sync.Mutex // held while an entry is computed, so that it cannot miss a change
	bySecret map[string][]usedCertificate
}

// forget must be called after the cache has the change.
func (u *usedCertificates) forget(secret string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.bySecret, secret)
}

// certificates returns the names of the published certificates, in the order of the oldest Ingresses
// that use them. So a new Ingress cannot replace the certificate of another one.
func (r *reconciler) certificates() []string {
	r.used.mu.Lock()
	defer r.used.mu.Unlock()
	if r.used.bySecret == nil {
		r.used.bySecret = map[string][]usedCertificate{}
	}
	var list []usedCertificate
	for _, object := range r.published.ListIndexFuncValues(byObject) {
		if !strings.HasPrefix(object, secretKind+"/") {
			continue
		}
		if _, known := r.used.bySecret[object]; !known {
			r.used.bySecret[object] = r.usedCertificatesOf(object)
		}
		list = append(list, r.used.bySecret[object]...)
	}
	slices.SortFunc(list, func(a, b usedCertificate) int { return cmp.Or(a.used.Compare(b.used), cmp.Compare(a.name, b.name)) })
	names := make([]string, len(list))
	for i, c := range list {
		names[i] = c.name
	}
	return names
}

// usedCertificatesOf returns the published certificate of a Secret, if an Ingress uses it.
func (r *reconciler) usedCertificatesOf(secret string) (list []usedCertificate) {
	_, _, name := parse(secret)
	users := r.referring(secret)
	if i := slices.IndexFunc(users, func(s source) bool { return hasCertificate(s.Ingress, name) }); i >= 0 {
		for _, s := range r.publishedFor(secret) {
			list = append(list, usedCertificate{s.Name, users[i].CreationTimestamp.Time})
		}
	}
	return list
}

// hasCertificate reports whether an Ingress uses a Secret for TLS.
func hasCertificate(in *networkingv1.Ingress, secret string) bool {
	return slices.ContainsFunc(in.Spec.TLS, func(t networkingv1.IngressTLS) bool { return t.SecretName == secret })
}

// publishCertificate publishes the certificate in a Secret if an Ingress or the settings use it.
func (r *reconciler) publishCertificate(ctx context.Context, namespace, name string) error {
	object, set := key(secretKind, namespace, name), newSet()
	named := slices.ContainsFunc(r.referring(object), func(s source) bool {
		_, served := r.classOf(s)
		return served && hasCertificate(s.Ingress, name)
	})
	if named || slices.Contains(r.currentSettings().certificates, object) {
		secret, err := r.client.CoreV1().Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("get secret %s/%s: %w", namespace, name, err)
		}
		if err == nil && checkCertificate(secret) == nil {
			set.AddCertificate(routing.KindCertificate, secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], secretKind, namespace, name)
		}
	}
	return r.publish(ctx, object, set)
}

// checkCertificate returns why the gateway cannot use a Secret as a certificate, or nil.
func checkCertificate(s *corev1.Secret) error {
	if s == nil {
		return errors.New("does not exist")
	}
	if _, err := tls.X509KeyPair(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey]); err != nil {
		return fmt.Errorf("has no valid certificate: %w", err)
	}
	return nil
}
