package volumedir

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// maxMetadata limits Metadata, in bytes of JSON. It travels in URLs.
const maxMetadata = 16 << 10

// Metadata is what users and tools such as Helm have added to an object. It has no owners, because the
// garbage collector would delete a claim whose owner is gone.
type Metadata struct {
	Labels      map[string]string           `json:"labels,omitempty"`
	Annotations map[string]string           `json:"annotations,omitempty"`
	Managers    []metav1.ManagedFieldsEntry `json:"managers,omitempty"`
}

// ofBinding reports whether an annotation describes how and where an object was bound.
func ofBinding(key, _ string) bool {
	domain, _, _ := strings.Cut(key, "/")
	return key == NodeAnnotation || slices.Contains([]string{"pv.kubernetes.io", "volume.kubernetes.io", "volume.beta.kubernetes.io"}, domain)
}

// MetadataOf returns the metadata of a claim or a PersistentVolume. If that is too large, it leaves
// out long annotations, then the field managers, then all.
func MetadataOf(o metav1.ObjectMeta) Metadata {
	m := Metadata{Labels: o.Labels, Annotations: maps.Clone(o.Annotations)}
	if maps.DeleteFunc(m.Annotations, ofBinding); len(m.Annotations) == 0 {
		m.Annotations = nil
	}
	for _, e := range o.ManagedFields {
		if e.Subresource == "" {
			m.Managers = append(m.Managers, e)
		}
	}
	if m.tooLarge() {
		maps.DeleteFunc(m.Annotations, func(_, value string) bool { return len(value) > 256 })
	}
	if m.tooLarge() {
		m.Managers = nil
	}
	if m.tooLarge() {
		return Metadata{}
	}
	return m
}

func (m Metadata) tooLarge() bool {
	text, err := json.Marshal(m)
	return err != nil || len(text) > maxMetadata
}

// Named returns the metadata for a new object. The API server accepts the managers only afterwards.
func (m Metadata) Named(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: maps.Clone(m.Labels), Annotations: maps.Clone(m.Annotations)}
}
