package ingress

import (
	"context"
	"maps"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// settingsKey is the key of the settings in the queue.
const settingsKey = "Settings/gateway"

func (r *reconciler) currentSettings() settings {
	s, _, _ := r.settings.Peek()
	return s
}

func (r *reconciler) settingsChanged() { r.queue.Add(settingsKey) }

// updateSettings reads the settings, and adds what depends on them to the queue.
func (r *reconciler) updateSettings(ctx context.Context) (err error) {
	r.uses.forget(settingsKey)
	from := origins{secret: r.traefikObjects(ctx, settingsKey, &err).Secret}
	from.config, _, _ = r.config.Peek()
	classes, _ := r.classes.List(labels.Everything()) // a cache returns no errors
	// The objects of Traefik belong to the real one, if there is one.
	if _, replaces := classNamed(traefikClass, classes); replaces {
		from.stores = kubewatch.Typed[*traefik.TLSStore](r.stores.List())
		from.chartConfigs, err = r.chartConfigs.list(ctx)
	}
	old, now := r.currentSettings(), from.settings()
	if err != nil {
		return err
	}
	r.settings.Set(now)
	for _, list := range [][]string{old.certificates, now.certificates, {key(ingressKind, listenerHTTP), key(ingressKind, listenerHTTPS)}} {
		for _, object := range list {
			r.queue.Add(object)
		}
	}
	if !maps.Equal(old.closed, now.closed) {
		r.addAll(func(*networkingv1.Ingress) {})
	}
	if old.crossNamespace != now.crossNamespace {
		r.permissionsChanged()
	}
	return nil
}

// followConfig updates the settings after each change of the configuration, until ctx is done.
func (r *reconciler) followConfig(ctx context.Context) {
	for {
		_, _, changed := r.config.Peek()
		r.settingsChanged()
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
