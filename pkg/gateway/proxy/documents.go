package proxy

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// documents contains the current documents by the name of their Secret. It implements source.Target.
type documents struct {
	ctx     context.Context //nolint:containedctx // for logs
	changed wakeup.Signal

	mu           sync.Mutex
	complete     bool            // all documents have been received
	unbuilt      map[string]bool // names that have changed since the last snapshot
	listeners    map[string]*routing.Listener
	routes       map[string]*routing.Route
	challenges   map[string]*routing.Challenge
	certificates map[string]*tls.Certificate
	automatic    map[string]*tls.Certificate
}

func newDocuments(ctx context.Context) *documents {
	return &documents{
		ctx: ctx, changed: wakeup.New(), unbuilt: map[string]bool{}, listeners: map[string]*routing.Listener{}, routes: map[string]*routing.Route{},
		challenges: map[string]*routing.Challenge{}, certificates: map[string]*tls.Certificate{}, automatic: map[string]*tls.Certificate{},
	}
}

// received reports whether the first complete list has been applied.
func (d *documents) received() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.complete
}

// Replace applies a complete list of documents.
func (d *documents) Replace(all []*corev1.Secret) {
	d.mu.Lock()
	defer d.mu.Unlock()
	exists := map[string]bool{}
	for _, s := range all {
		exists[s.Name] = true
		d.apply(s)
	}
	for _, name := range d.names() {
		if !exists[name] {
			d.remove(name)
		}
	}
	d.complete = true
	d.changed.Send()
}

// Update applies a new or changed document.
func (d *documents) Update(s *corev1.Secret) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.apply(s)
	d.changed.Send()
}

// Delete applies the deletion of a document.
func (d *documents) Delete(s *corev1.Secret) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.remove(s.Name)
	d.changed.Send()
}

func (d *documents) names() []string {
	return slices.Concat(
		slices.Collect(maps.Keys(d.listeners)), slices.Collect(maps.Keys(d.routes)), slices.Collect(maps.Keys(d.challenges)),
		slices.Collect(maps.Keys(d.certificates)), slices.Collect(maps.Keys(d.automatic)))
}

func (d *documents) remove(name string) {
	d.unbuilt[name] = true
	delete(d.listeners, name)
	delete(d.routes, name)
	delete(d.challenges, name)
	delete(d.certificates, name)
	delete(d.automatic, name)
}

// apply stores a document. If it is invalid, its last valid version stays in use.
func (d *documents) apply(s *corev1.Secret) {
	d.unbuilt[s.Name] = true
	var err error
	switch s.Labels[routing.Label] {
	case routing.KindListener:
		err = decode(s, d.listeners)
	case routing.KindRoute:
		if err = decode(s, d.routes); err == nil {
			d.routes[s.Name].Unguard()
		}
	case routing.KindChallenge:
		err = decode(s, d.challenges)
	case routing.KindCertificate:
		err = addCertificate(s, d.certificates)
	case routing.KindAutomaticCertificate:
		err = addCertificate(s, d.automatic)
	}
	if err != nil {
		log.G(d.ctx).WithError(err).WithField("name", s.Name).Error("failed to read Secret, using its last valid version")
	}
}

func decode[T any](s *corev1.Secret, into map[string]*T) error {
	document := new(T)
	if err := json.Unmarshal(s.Data[routing.Key], document); err != nil {
		return fmt.Errorf("decode document: %w", err)
	}
	into[s.Name] = document
	return nil
}

func addCertificate(s *corev1.Secret, into map[string]*tls.Certificate) error {
	pair, err := tls.X509KeyPair(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return fmt.Errorf("read certificate: %w", err)
	}
	into[s.Name] = &pair
	return nil
}
