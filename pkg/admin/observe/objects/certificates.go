package objects

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	certutil "k8s.io/client-go/util/cert"

	"github.com/kelp-project/kelp/pkg/gateway/certificates"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Certificate is the status of an automatic certificate for a host name, without its key.
type Certificate struct {
	certificates.Status
	Secret string
	// NotBefore and NotAfter are zero if the Secret has no valid certificate.
	NotBefore, NotAfter time.Time
}

func (c Client) certificates(ctx context.Context) ([]Certificate, error) {
	list, err := c.Kube.CoreV1().Secrets(routing.Namespace).List(ctx, metav1.ListOptions{LabelSelector: routing.Label + "=" + routing.KindAutomaticCertificate})
	if err != nil {
		return nil, err
	}
	var found []Certificate
	for i := range list.Items {
		status, ok := certificates.StatusOf(&list.Items[i])
		if !ok {
			continue
		}
		one := Certificate{Status: status, Secret: list.Items[i].Name}
		if chain, err := certutil.ParseCertsPEM(list.Items[i].Data[corev1.TLSCertKey]); err == nil {
			one.NotBefore = chain[0].NotBefore
			one.NotAfter = chain[0].NotAfter
		}
		found = append(found, one)
	}
	return found, nil
}
