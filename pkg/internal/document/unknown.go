package document

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
)

// UnknownKeys returns an error that names the unknown and the repeated keys in an object that a component
// decodes leniently. It returns nil for all other mistakes, and for kinds that are not in the scheme.
func UnknownKeys(scheme *runtime.Scheme, data []byte) error {
	decoder := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
	_, _, err := decoder.Decode(data, nil, nil)
	if !runtime.IsStrictDecodingError(err) {
		return nil
	}
	return err
}
