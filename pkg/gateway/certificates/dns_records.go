package certificates

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/certificates/dns01"
)

const (
	// recordsSecret is the Secret in kube-system that lists the DNS records that may still exist.
	recordsSecret = "gateway-acme-records"
	recordsKey    = "records"
	// maxRecords and recordRetention limit that list while a provider rejects all requests.
	maxRecords      = 100
	recordRetention = 7 * day
	// sweepInterval is the time between attempts to remove them.
	sweepInterval = time.Hour
	// removeTimeout limits a removal or a sweep, because orders wait for it.
	removeTimeout = 2 * time.Minute
)

// listedRecord is an entry of the Secret.
type listedRecord struct {
	dns01.Record
	Added time.Time `json:"added"`
}

// dnsRecords adds and removes the records of challenges. It lists each one first, so that the next
// leader can remove exactly those that a crash has left.
type dnsRecords struct {
	secrets            typedcorev1.SecretInterface // of kube-system
	propagationTimeout time.Duration
	cached             map[string]time.Time // until when the ACME server may see an old value, by name
	swept              time.Time
}

func newDNSRecords(client kubernetes.Interface) *dnsRecords {
	return &dnsRecords{secrets: client.CoreV1().Secrets(metav1.NamespaceSystem), propagationTimeout: propagationTimeout, cached: map[string]time.Time{}}
}

// provider returns the provider with its current credentials.
func (r *dnsRecords) provider(ctx context.Context, settings config.ACMEDNS) (dns01.Provider, error) {
	if settings.AuthFrom == "" {
		return dns01.NewProvider(settings, nil)
	}
	secret, err := r.secrets.Get(ctx, settings.AuthFrom, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read credentials of the DNS provider in kube-system: %w", err)
	}
	return dns01.NewProvider(settings, secret.Data)
}

func (r *dnsRecords) add(ctx context.Context, p dns01.Provider, record dns01.Record) error {
	list, err := r.list(ctx)
	if err != nil {
		return err
	}
	list = slices.Insert(list, 0, listedRecord{record, time.Now()})
	if err := storeJSON(ctx, r.secrets, recordsSecret, recordsKey, list[:min(len(list), maxRecords)]); err != nil {
		return err
	}
	if err := p.Add(ctx, record); err != nil {
		return fmt.Errorf("add DNS record %s: %w", record.Name, err)
	}
	return nil
}

func (r *dnsRecords) remove(ctx context.Context, p dns01.Provider, record dns01.Record) error {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	if err := p.Remove(ctx, record); err != nil {
		return err
	}
	return r.forget(ctx, record)
}

func (r *dnsRecords) forget(ctx context.Context, record dns01.Record) error {
	list, err := r.list(ctx)
	if err != nil {
		return err
	}
	return storeJSON(ctx, r.secrets, recordsSecret, recordsKey, slices.DeleteFunc(list, func(l listedRecord) bool { return l.Record == record }))
}

func (r *dnsRecords) list(ctx context.Context) (list []listedRecord, err error) {
	secret, err := r.secrets.Get(ctx, recordsSecret, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read list of DNS records: %w", err)
	}
	if json.Unmarshal(secret.Data[recordsKey], &list) != nil {
		return nil, nil // a damaged list must not prevent renewals
	}
	return list, nil
}

// sweep removes the listed records, if that is due. It must not run during an order. Only errors of the
// API server are returned: a record that remains prevents no order.
func (r *dnsRecords) sweep(ctx context.Context, settings config.ACMEDNS, now time.Time) error {
	if settings.Provider == "" || now.Sub(r.swept) < sweepInterval {
		return nil
	}
	list, err := r.list(ctx)
	if err != nil {
		return err
	}
	r.swept = now
	limited, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	for _, left := range list {
		p, err := r.provider(limited, settings)
		if err == nil {
			err = r.remove(limited, p, left.Record)
		}
		if err != nil && now.Sub(left.Added) > recordRetention {
			log.G(ctx).WithError(err).WithField("name", left.Name).Warn("failed to remove DNS record, giving up")
			if err := r.forget(ctx, left.Record); err != nil {
				return err
			}
		}
	}
	return nil
}
