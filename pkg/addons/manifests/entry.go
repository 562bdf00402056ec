package manifests

import (
	"encoding/json"
	"errors"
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

// entriesOf is Parse for a file of any size. A file with too many objects has none.
func entriesOf(name string, data []byte) (entries []entry, err error) {
	var invalid error
	err = parseEach(name, data, func(d Document) {
		text, err := json.Marshal(d.Object.Object)
		if err != nil {
			invalid = fmt.Errorf("%s: document %d, line %d: %w", name, d.Number, d.Line, err)
			return
		}
		entries = append(entries, entry{ref: refOf(d.Object), number: d.Number, line: d.Line, text: text})
	})
	if errors.Is(err, errTooMany) {
		return nil, err
	}
	return entries, errors.Join(err, invalid)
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
