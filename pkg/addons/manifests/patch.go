package manifests

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

// patchesName is the ConfigMap with the patches of operators for packaged manifests. Its keys are the
// names of manifests, and its values contain incomplete objects.
const patchesName = "packaged-components"

// patched returns a packaged manifest with the changes of an operator. The result is a new file, so
// that a changed patch is applied like a changed manifest.
func patched(f File, patches string) File {
	from := "ConfigMap " + patchesName + ", key " + f.Path
	data, err := patch(f, from, patches)
	if err != nil {
		return File{Path: f.Path, Err: err}
	}
	f = newFile(f.Path, data)
	f.Patched = true
	return f
}

func patch(f File, from, patches string) ([]byte, error) {
	changes, err := Parse(from, []byte(patches))
	if err != nil {
		return nil, err
	}
	docs, err := Parse(f.Path, f.Data)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, change := range changes {
		at := fmt.Sprintf("%s: document %d, line %d", from, change.Number, change.Line)
		i := slices.IndexFunc(docs, func(d Document) bool { return isPatchOf(change.Object, d.Object) })
		if i < 0 {
			errs = append(errs, fmt.Errorf("%s: the component has no %s; it has %s", at, refOf(change.Object), listOf(docs)))
			continue
		}
		if docs[i].Object, err = mergeObject(docs[i].Object, change.Object); err != nil {
			errs = append(errs, fmt.Errorf("%s: %s: %w", at, refOf(change.Object), err))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	var text bytes.Buffer
	fmt.Fprintf(&text, "%s%s in %s.\n", patchedHeader, from, addonNamespace)
	for _, d := range docs {
		doc, err := yaml.Marshal(d.Object.Object)
		if err != nil {
			return nil, fmt.Errorf("encode %s: %w", refOf(d.Object), err)
		}
		text.WriteString("---\n")
		text.Write(doc)
	}
	return text.Bytes(), nil
}

// isPatchOf reports whether a patch is for an object. It need not have the namespace.
func isPatchOf(change, o *unstructured.Unstructured) bool {
	return change.GroupVersionKind().GroupKind() == o.GroupVersionKind().GroupKind() && change.GetName() == o.GetName() &&
		(change.GetNamespace() == "" || change.GetNamespace() == o.GetNamespace())
}

func listOf(docs []Document) string {
	names := make([]string, len(docs))
	for i, d := range docs {
		names[i] = refOf(d.Object).String()
	}
	return strings.Join(names, ", ")
}

// mergeObject merges a patch into an object: like kubectl patch --type=strategic, or --type=merge for
// custom resources. It changes both arguments.
func mergeObject(o, change *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	fields := fieldsOf(change)
	merged := &unstructured.Unstructured{}
	typed, err := scheme.Scheme.New(o.GroupVersionKind())
	if err == nil {
		mergeNamedPorts(o, change)
		merged.Object, err = strategicpatch.StrategicMergeMapPatch(o.Object, change.Object, typed)
	} else {
		err = mergeJSON(o, change, merged)
	}
	if err != nil {
		return nil, fmt.Errorf("merge patch: %w", err)
	}
	if len(fields) > 0 {
		annotate(merged, fieldowner.PatchedFields, fields)
	}
	return merged, nil
}

func mergeJSON(o, change, into *unstructured.Unstructured) error {
	before, err := json.Marshal(o.Object)
	if err != nil {
		return err
	}
	patch, err := json.Marshal(change.Object)
	if err != nil {
		return err
	}
	after, err := jsonpatch.MergePatch(before, patch)
	if err != nil {
		return err
	}
	return json.Unmarshal(after, &into.Object)
}
