package manifests

import (
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// entry is an object that waits to be applied. As text it needs a tenth of the memory.
type entry struct {
	ref          Ref    // with the namespace in which the object is created, as soon as that is known
	number, line int    // of its document
	text         []byte // JSON
}

// object returns a copy of the object.
func (e entry) object() (*unstructured.Unstructured, error) {
	o := &unstructured.Unstructured{}
	if err := json.Unmarshal(e.text, &o.Object); err != nil {
		return nil, fmt.Errorf("decode object: %w", err)
	}
	o.SetNamespace(e.ref.Namespace)
	return o, nil
}

// stubOf returns an object that has only the fields of a reference.
func stubOf(r Ref) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(schema.GroupVersionKind{Group: r.Group, Version: r.Version, Kind: r.Kind})
	o.SetNamespace(r.Namespace)
	o.SetName(r.Name)
	return o
}
