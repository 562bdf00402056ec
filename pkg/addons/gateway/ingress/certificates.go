package ingress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// The listeners of Ingresses.
const (
	listenerHTTP  = "http"
	listenerHTTPS = "https"
)

var listenerNames = []string{listenerHTTP, listenerHTTPS}

// publishListener publishes a listener. That for HTTPS has the certificates of all Ingresses.
func (r *reconciler) publishListener(ctx context.Context, name string) error {
	l := routing.Listener{Parent: ingressKind, Name: name, Port: 80, PublicPort: 80, Protocol: routing.HTTP}
	if name == listenerHTTPS {
		l.Port, l.PublicPort, l.Protocol, l.Certificates = 443, 443, routing.HTTPS, r.certificates()
	}
	set := newSet()
	if err := set.AddListener(l); err != nil {
		return err
	}
	return r.publish(ctx, key(ingressKind, name), set)
}

// certificates returns the names of the published certificates, in the order of the oldest Ingresses
// that use them. So a new Ingress cannot replace the certificate of another one.
func (r *reconciler) certificates() []string {
	type certificate struct {
		name string
		used time.Time
	}
	var list []certificate
	for _, object := range r.published.ListIndexFuncValues(byObject) {
		kind, _, name := parse(object)
		if kind != secretKind {
			continue
		}
		users := r.referring(object)
		i := slices.IndexFunc(users, func(s source) bool { return hasCertificate(s.Ingress, name) })
		for _, s := range r.publishedFor(object) {
			if i >= 0 {
				list = append(list, certificate{s.Name, users[i].CreationTimestamp.Time})
			}
		}
	}
	slices.SortFunc(list, func(a, b certificate) int { return cmp.Or(a.used.Compare(b.used), cmp.Compare(a.name, b.name)) })
	names := make([]string, len(list))
	for i, c := range list {
		names[i] = c.name
	}
	return names
}

// hasCertificate reports whether an Ingress uses a Secret for TLS.
func hasCertificate(in *networkingv1.Ingress, secret string) bool {
	return slices.ContainsFunc(in.Spec.TLS, func(t networkingv1.IngressTLS) bool { return t.SecretName == secret })
}

// publishCertificate publishes the certificate in a Secret if an Ingress uses it.
func (r *reconciler) publishCertificate(ctx context.Context, namespace, name string) error {
	object, set := key(secretKind, namespace, name), newSet()
	for _, s := range r.referring(object) {
		if _, served := r.classOf(s); !served || !hasCertificate(s.Ingress, name) {
			continue
		}
		secret, err := r.client.CoreV1().Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("get secret %s/%s: %w", namespace, name, err)
		}
		if err == nil && checkCertificate(secret) == nil {
			set.AddCertificate(routing.KindCertificate, secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], secretKind, namespace, name)
		}
		break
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
