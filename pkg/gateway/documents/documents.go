package documents

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// ObjectAnnotation names the object for which a Secret was written, such as Ingress/shop/web.
const ObjectAnnotation = "kelp.io/source-object"

// Set contains the documents of one source.
type Set struct {
	// Source is the component that publishes the set. Each source has Secrets of its own.
	Source  string
	secrets map[string]*corev1.Secret
}

// AddListener adds a listener.
func (s *Set) AddListener(l routing.Listener) error {
	return s.addJSON(routing.KindListener, l, l.Parent, l.Name)
}

// AddRoute adds a route. If an object has several documents, with different attachments, part
// distinguishes them.
func (s *Set) AddRoute(r routing.Route, part ...string) error {
	identity := []string{r.Kind, r.Namespace, r.Name}
	return s.addJSON(routing.KindRoute, r.Guarded(), append(identity, slices.DeleteFunc(part, func(p string) bool { return p == "" })...)...)
}

// AddReport adds the problems of an object to the Secret of its route, which AddRoute has added.
func (s *Set) AddReport(r routing.Report) {
	secret := s.secrets[NameOf(s.Source, routing.KindRoute, r.Kind, r.Namespace, r.Name)]
	if text, err := json.Marshal(r); err == nil && secret != nil && len(r.Problems) > 0 {
		secret.Data[routing.ReportKey] = text
	}
}

// AddSettings adds reports about the settings to the Secret of a listener, which AddListener has added.
func (s *Set) AddSettings(l routing.Listener, reports []routing.Report) {
	secret := s.secrets[NameOf(s.Source, routing.KindListener, l.Parent, l.Name)]
	for ; len(reports) > 0; reports = reports[:len(reports)/2] { // their size must not hold up the listener
		if text, err := json.Marshal(reports); err == nil && len(text)+len(secret.Data[routing.Key]) < maxDocument {
			secret.Data[routing.SettingsKey] = text
			return
		}
	}
}

// AddChallenge adds the response to an ACME challenge.
func (s *Set) AddChallenge(c routing.Challenge) error {
	return s.addJSON(routing.KindChallenge, c, c.Host, c.Path)
}

// AddCertificate adds a certificate with its key, in PEM, and returns the name for listeners and
// backends. Equal identities, such as the namespace and name of a Secret, have equal names.
func (s *Set) AddCertificate(kind string, certificate, key []byte, identity ...string) string {
	return s.add(kind, map[string][]byte{corev1.TLSCertKey: certificate, corev1.TLSPrivateKeyKey: key}, identity...)
}

// AddAutomaticCertificate adds a certificate that kelp has obtained for a host name. Data contains
// tls.crt and tls.key in PEM, and the state that its source needs.
func (s *Set) AddAutomaticCertificate(host string, data map[string][]byte) string {
	return s.add(routing.KindAutomaticCertificate, data, host)
}

func (s *Set) addJSON(kind string, document any, identity ...string) error {
	tooLarge := fmt.Errorf("%s %s is too large for a Secret", kind, strings.Join(identity, "/"))
	if remaining(reflect.ValueOf(document), maxDocument) <= 0 {
		return tooLarge
	}
	data, err := json.Marshal(document)
	if err != nil {
		return fmt.Errorf("encode %s %s: %w", kind, strings.Join(identity, "/"), err)
	}
	if len(data) > maxDocument {
		return tooLarge
	}
	s.add(kind, map[string][]byte{routing.Key: data}, identity...)
	return nil
}

// NameOf returns the name of the Secret of a document.
func NameOf(source, kind string, identity ...string) string {
	hash := sha256.Sum256([]byte(source + "\x00" + strings.Join(identity, "\x00")))
	return kind + "-" + hex.EncodeToString(hash[:10])
}

func (s *Set) add(kind string, data map[string][]byte, identity ...string) string {
	name := NameOf(s.Source, kind, identity...)
	if s.secrets == nil {
		s.secrets = map[string]*corev1.Secret{}
	}
	s.secrets[name] = &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: routing.Namespace, Name: name, Labels: map[string]string{routing.Label: kind, routing.SourceLabel: s.Source},
			Annotations: map[string]string{ObjectAnnotation: strings.Join(identity, "/")},
		},
		Data: data,
	}
	return name
}

// Publish makes the current Secrets of the set's source, usually from an informer, equal to the set.
// To update only a part of the documents, pass only those Secrets. If current is outdated, the caller
// has to call Publish again after the change.
func Publish(ctx context.Context, client typedcorev1.SecretInterface, current []*corev1.Secret, set *Set) error {
	var failed []error
	existing := map[string]*corev1.Secret{}
	for _, secret := range current {
		if secret.Labels[routing.SourceLabel] == set.Source {
			existing[secret.Name] = secret
		}
	}
	for name, want := range set.secrets {
		have := existing[name]
		delete(existing, name)
		var err error
		if have == nil {
			if _, err = client.Create(ctx, want, metav1.CreateOptions{}); apierrors.IsAlreadyExists(err) {
				_, err = client.Update(ctx, want, metav1.UpdateOptions{})
			}
		} else if !reflect.DeepEqual(have.Data, want.Data) || !maps.Equal(have.Labels, want.Labels) {
			_, err = client.Update(ctx, want, metav1.UpdateOptions{})
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("write secret %s/%s: %w", routing.Namespace, name, err))
		}
	}
	// Delete last, so that requests find a route at any time.
	for name := range existing {
		if err := client.Delete(ctx, name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			failed = append(failed, fmt.Errorf("delete secret %s/%s: %w", routing.Namespace, name, err))
		}
	}
	return errors.Join(failed...)
}

// List reads the Secrets that a source has published.
func List(ctx context.Context, client kubernetes.Interface, source string) ([]*corev1.Secret, error) {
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

// Replace is Publish for all Secrets of the set's source, which it reads from the API server.
func Replace(ctx context.Context, client kubernetes.Interface, set *Set) error {
	current, err := List(ctx, client, set.Source)
	if err != nil {
		return err
	}
	return Publish(ctx, client.CoreV1().Secrets(routing.Namespace), current, set)
}

// NotDeployed reports whether Publish failed because the namespace of the gateway pods does not exist
// yet, or is being deleted.
func NotDeployed(err error) bool {
	return apierrors.IsNotFound(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
}
