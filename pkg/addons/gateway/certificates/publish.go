package certificates

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/addons/gateway/documents"
	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/supervisor/names"
)

const (
	// caSecret is the Secret in kube-system with the internal CA. Users can replace its content.
	caSecret = "gateway-ca"
	// resyncInterval is the time after which certificates are checked for their age and for a new
	// internal CA.
	resyncInterval = time.Minute
	// retryInterval is the time between attempts after an error.
	retryInterval = 5 * time.Second
)

// update publishes the certificates that the host names need now.
func (c *Controller) update(ctx context.Context) (again time.Duration) {
	err := c.publish(ctx, nil)
	c.due.Send()
	if err == nil || ctx.Err() != nil || documents.NotDeployed(err) {
		return resyncInterval
	}
	log.G(ctx).WithError(err).WithField("retry", retryInterval).Warn("failed to publish certificates")
	return retryInterval
}

// change changes the stored certificates, which it gets by host name.
type change func(map[string]certificate)

// publish applies a change, which may be nil, and stores the certificates that the host names need.
func (c *Controller) publish(ctx context.Context, apply change) error {
	c.publishing.Lock()
	defer c.publishing.Unlock()
	v, err := c.view()
	if err != nil {
		return err
	}
	c.message.Store(v.message())
	if len(v.hosts)+len(v.stored) == 0 {
		return nil
	}
	ca, err := c.loadCA(ctx, v.now)
	if err != nil {
		return err
	}
	v.ca = leafOf(ca.Cert)
	if _, changed := v.certificates(); !changed && apply == nil {
		return nil
	}
	// The cache lacks keys and may be outdated.
	current, err := secretsOf(ctx, c.client, names.GatewayCertificates)
	if err != nil {
		return err
	}
	v.stored = stored(current)
	if apply != nil {
		apply(v.stored)
	}
	set := &documents.Set{Source: names.GatewayCertificates}
	next, _ := v.certificates()
	for host, cert := range next {
		if cert.leaf == nil {
			if cert.Pair, err = ca.IssueServing(v.now, internalValidity, host); err != nil {
				log.G(ctx).WithError(err).WithField("name", host).Warn("failed to issue certificate")
				continue // others need theirs
			}
		}
		data, err := cert.data()
		if err != nil {
			return err
		}
		set.AddAutomaticCertificate(host, data)
	}
	return documents.Publish(ctx, c.client.CoreV1().Secrets(routing.Namespace), current, set)
}

// loadCA returns the internal CA. It creates the CA if there is none, or if the one that kelp created
// has expired.
func (c *Controller) loadCA(ctx context.Context, now time.Time) (pki.Pair, error) {
	secrets := c.client.CoreV1().Secrets(metav1.NamespaceSystem)
	secret, err := secrets.Get(ctx, caSecret, metav1.GetOptions{})
	if err == nil {
		pair := pki.Pair{Cert: secret.Data[corev1.TLSCertKey], Key: secret.Data[corev1.TLSPrivateKeyKey]}
		if leaf := leafOf(pair.Cert); leaf == nil || !leaf.IsCA || now.After(leaf.NotAfter) {
			return pair, errors.New("secret kube-system/" + caSecret + " contains no valid CA; replace it, or delete it to create another one")
		}
		return pair, nil
	}
	if !apierrors.IsNotFound(err) {
		return pki.Pair{}, fmt.Errorf("read internal CA: %w", err)
	}
	pair, err := pki.NewCA("kelp-gateway", now)
	if err != nil {
		return pair, fmt.Errorf("create internal CA: %w", err)
	}
	if _, err := secrets.Create(ctx, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: caSecret}, Type: corev1.SecretTypeTLS,
		Data: map[string][]byte{corev1.TLSCertKey: pair.Cert, corev1.TLSPrivateKeyKey: pair.Key},
	}, metav1.CreateOptions{}); err != nil {
		return pair, fmt.Errorf("store internal CA: %w", err)
	}
	log.G(ctx).Info("created internal CA for websites")
	return pair, nil
}

// secretsOf reads the Secrets that a source has published.
func secretsOf(ctx context.Context, client kubernetes.Interface, source string) ([]*corev1.Secret, error) {
	list, err := client.CoreV1().Secrets(routing.Namespace).List(ctx, metav1.ListOptions{LabelSelector: routing.SourceLabel + "=" + source})
	if err != nil {
		return nil, fmt.Errorf("list published documents: %w", err)
	}
	secrets := make([]*corev1.Secret, len(list.Items))
	for i := range list.Items {
		secrets[i] = &list.Items[i]
	}
	return secrets, nil
}
