package certificates

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// resyncInterval is the time after which certificates are checked for their age and for a new
	// internal CA.
	resyncInterval = time.Minute
	// retryInterval is the time between attempts after an error.
	retryInterval = 5 * time.Second
)

// update publishes the certificates that the host names need now.
func (c *Controller) update(ctx context.Context) (time.Duration, error) {
	err := c.publishAffected(ctx)
	c.due.Send()
	if err != nil && !documents.NotDeployed(err) {
		return 0, err
	}
	return max(time.Until(c.checked.at.Add(resyncInterval)), batchPeriod), nil
}

// check describes the last check of all host names.
type check struct {
	at   time.Time
	acme config.ACME
	ca   []byte // PEM
}

// publishAffected publishes the certificates of the host names that changes have affected. It checks
// all of them after resyncInterval, and if the settings or the internal CA have changed.
func (c *Controller) publishAffected(ctx context.Context) error {
	c.publishing.Lock()
	defer c.publishing.Unlock()
	v := c.now()
	all := v.now.Sub(c.checked.at) >= resyncInterval || !reflect.DeepEqual(v.acme, c.checked.acme)
	if all {
		c.checked.at, c.checked.acme = v.now, v.acme
	}
	hosts, strays := c.catalog.affected(v.now, all)
	c.message.Store(c.catalog.message())
	first := c.deleteStrays(ctx, strays)
	if len(hosts) == 0 {
		return first
	}
	ca, err := c.loadCA(ctx, v.now)
	if err != nil {
		c.catalog.retry(hosts...)
		return err
	}
	if !bytes.Equal(ca.Cert, c.checked.ca) {
		hosts, _ = c.catalog.affected(v.now, true)
	}
	v.ca, c.checked.ca = leafOf(ca.Cert), ca.Cert
	for _, host := range hosts {
		if _, changed := c.catalog.view(v, host).certificates(); !changed {
			continue
		}
		if err := c.publish(ctx, v, ca, change{host: host}); err != nil {
			c.catalog.retry(host)
			first = cmp.Or(first, err)
		}
	}
	return first
}

// deleteStrays deletes Secrets, unless they have changed since these resource versions.
func (c *Controller) deleteStrays(ctx context.Context, strays map[string]string) error {
	for name, version := range strays {
		err := c.client.CoreV1().Secrets(routing.Namespace).Delete(ctx, name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{ResourceVersion: &version}})
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			return fmt.Errorf("delete secret %s/%s: %w", routing.Namespace, name, err)
		}
	}
	return nil
}

// change is a change of the certificate for a host name.
type change struct {
	host     string
	obtained *certificate // replaces the certificate, unless it is nil
	failure  *Failure     // replaces its failure, unless it is nil
}

// publish applies a change, and stores the certificate that its host name needs. The caller must hold
// c.publishing.
func (c *Controller) publish(ctx context.Context, v view, ca pki.Pair, with change) error {
	v = c.catalog.view(v, with.host)
	current, err := c.refresh(ctx, v, with.host)
	if err != nil {
		return err
	}
	if with.obtained != nil {
		v.stored[with.host] = *with.obtained
	}
	if with.failure != nil {
		cert := v.stored[with.host]
		cert.Host, cert.Failure = with.host, with.failure
		v.stored[with.host] = cert
	}
	set := &documents.Set{Source: names.GatewayCertificates}
	next, _ := v.certificates()
	for host, cert := range next {
		if cert.leaf == nil {
			if cert.Pair, err = ca.IssueServing(v.now, internalValidity, host); err != nil {
				log.G(ctx).WithError(err).WithField("name", host).Warn("failed to issue certificate")
				continue // a retry cannot help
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

// refresh replaces the certificate for a host name in a view with that of the API server: the catalog
// lacks keys and may be outdated. It returns the Secret, if there is one.
func (c *Controller) refresh(ctx context.Context, v view, host string) ([]*corev1.Secret, error) {
	delete(v.stored, host)
	secret, err := c.client.CoreV1().Secrets(routing.Namespace).Get(ctx, secretOf(host), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read certificate for %s: %w", host, err)
	}
	if cert, ok := certificateIn(secret); ok && cert.Host == host {
		v.stored[host] = cert
	}
	return []*corev1.Secret{secret}, nil
}
