package gatewayapi

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// references reads the Secrets and ConfigMaps that Gateways and policies refer to, and notes all
// references. Changes of other objects are ignored.
type references struct {
	kube                kubernetes.Interface
	secrets, configMaps cache.GenericLister // only metadata
	ctx                 context.Context     // of the current pass
	err                 error               // of the current pass
	content             map[string]content  // by kind, namespace and name

	mu   sync.Mutex
	seen map[string]bool // references of the current or the last pass
}

// content is a Secret or ConfigMap with the version for which it was read.
type content struct {
	version   string
	secret    *corev1.Secret
	whole     *corev1.Secret // with all keys
	configMap *corev1.ConfigMap
}

func newReferences(kube kubernetes.Interface, secrets, configMaps cache.GenericLister) *references {
	return &references{kube: kube, secrets: secrets, configMaps: configMaps, content: map[string]content{}, seen: map[string]bool{}}
}

// begin starts a pass, and forgets the content of objects to which the last one found no reference.
func (r *references) begin(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.content, func(name string, _ content) bool { return !r.seen[name] })
	r.ctx, r.err = ctx, nil
	clear(r.seen)
}

// resume starts a pass that reads only some references again.
func (r *references) resume(ctx context.Context) { r.ctx, r.err = ctx, nil }

// note notes a reference.
func (r *references) note(kind, namespace, name string) string {
	object := kind + "/" + namespace + "/" + name
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen[object] = true
	return object
}

// unaffected returns a function that reports whether no Gateway, route or policy refers to an
// object. The Services of the gateway pods always matter.
func (r *references) unaffected(kind string) func(old, now any) bool {
	return func(_, now any) bool {
		o, ok := now.(metav1.Object)
		if !ok || kind == "Service" && o.GetNamespace() == routing.Namespace {
			return false
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		return !r.seen[kind+"/"+o.GetNamespace()+"/"+o.GetName()]
	}
}

// read returns an object, from the cache if it has not changed.
func (r *references) read(kind, namespace, name string, lister cache.GenericLister, get func() (content, error)) content {
	object := r.note(kind, namespace, name)
	found, err := lister.ByNamespace(namespace).Get(name)
	if err != nil {
		return content{} // it does not exist
	}
	known, ok := found.(metav1.Object)
	if !ok {
		return content{}
	}
	have := r.content[object]
	if have.version == known.GetResourceVersion() {
		return have
	}
	now, err := get()
	if err != nil {
		if !apierrors.IsNotFound(err) {
			r.err = errors.Join(r.err, fmt.Errorf("read %s: %w", object, err))
		}
		return content{}
	}
	now.version = known.GetResourceVersion()
	r.content[object] = now
	return now
}

func (r *references) readSecret(namespace, name string) content {
	return r.read("Secret", namespace, name, r.secrets, func() (content, error) {
		s, err := r.kube.CoreV1().Secrets(namespace).Get(r.ctx, name, metav1.GetOptions{})
		return content{secret: checkedSecret(s), whole: s}, err
	})
}

func (r *references) secret(namespace, name string) *corev1.Secret {
	return r.readSecret(namespace, name).secret
}

func (r *references) wholeSecret(namespace, name string) *corev1.Secret {
	return r.readSecret(namespace, name).whole
}

func (r *references) configMap(namespace, name string) *corev1.ConfigMap {
	return r.read("ConfigMap", namespace, name, r.configMaps, func() (content, error) {
		m, err := r.kube.CoreV1().ConfigMaps(namespace).Get(r.ctx, name, metav1.GetOptions{})
		return content{configMap: checkedConfigMap(m)}, err
	}).configMap
}

// checkedSecret returns a Secret with only its certificate and key, or without data if they are not
// valid.
func checkedSecret(s *corev1.Secret) *corev1.Secret {
	if s == nil {
		return nil
	}
	checked := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: s.Name}}
	certificate, private := s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey]
	if _, err := tls.X509KeyPair(certificate, private); err == nil {
		checked.Data = map[string][]byte{corev1.TLSCertKey: certificate, corev1.TLSPrivateKeyKey: private}
	}
	return checked
}

// checkedConfigMap returns a ConfigMap with only its CA certificates, if there are some.
func checkedConfigMap(m *corev1.ConfigMap) *corev1.ConfigMap {
	if m == nil {
		return nil
	}
	checked := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name}}
	if x509.NewCertPool().AppendCertsFromPEM([]byte(m.Data[caKey])) {
		checked.Data = map[string]string{caKey: m.Data[caKey]}
	}
	return checked
}
