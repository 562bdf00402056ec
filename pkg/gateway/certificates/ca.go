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

	"github.com/kelp-project/kelp/pkg/pki"
)

// caSecret is the Secret in kube-system with the internal CA. Users can replace its content.
const caSecret = "gateway-ca"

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
