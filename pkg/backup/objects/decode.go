package objects

import (
	"fmt"
	"sync"

	definitions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/install"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes/scheme"
)

// decode decodes a stored object. The group of its key decides how, because Helm and other libraries
// add kinds to the scheme of client-go.
func decode(group string, stored []byte) (content map[string]any, err error) {
	switch group {
	case "":
		content, err = decodeBuiltIn(stored)
	case apiextensionsv1.GroupName:
		content, err = decodeDefinition(stored)
	default:
		err = json.Unmarshal(stored, &content)
	}
	if err != nil {
		return nil, fmt.Errorf("decode object: %w", err)
	}
	return content, nil
}

func decodeBuiltIn(stored []byte) (map[string]any, error) {
	o, kind, err := scheme.Codecs.UniversalDeserializer().Decode(stored, nil, nil)
	if err != nil {
		return nil, err
	}
	o.GetObjectKind().SetGroupVersionKind(*kind)
	return runtime.DefaultUnstructuredConverter.ToUnstructured(o)
}

// decodeDefinition converts a CustomResourceDefinition. The API server stores v1beta1, but serves only v1.
func decodeDefinition(stored []byte) (map[string]any, error) {
	s := runtime.NewScheme()
	definitions.Install(s)
	o, err := runtime.Decode(serializer.NewCodecFactory(s).UniversalDecoder(), stored)
	if err == nil {
		o, err = s.ConvertToVersion(o, apiextensionsv1.SchemeGroupVersion)
	}
	if err != nil {
		return nil, err
	}
	return runtime.DefaultUnstructuredConverter.ToUnstructured(o)
}

// builtInKinds returns the kinds of the version v1 by resource, to name objects that cannot be read.
var builtInKinds = sync.OnceValue(func() map[string]schema.GroupVersionKind {
	kinds := map[string]schema.GroupVersionKind{}
	for kind := range scheme.Scheme.AllKnownTypes() {
		if plural, _ := meta.UnsafeGuessKindToResource(kind); kind.Version == "v1" {
			kinds[plural.Resource] = kind
		}
	}
	return kinds
})
