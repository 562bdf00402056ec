package kubelet

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/config/inputdir"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/document"
)

// DropIn is a configuration file of the user.
type DropIn struct {
	Path string
	Data []byte
}

// ReadDropIns returns the *.conf files below dir, sorted by path as upstream does. The directory
// need not exist.
func ReadDropIns(dir string) ([]DropIn, error) {
	if dir == "" {
		return nil, nil
	}
	var found []DropIn
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) && path == dir {
			return fs.SkipAll
		}
		if err != nil || entry.IsDir() || !inputdir.Kubelet.Reads(path) {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		found = append(found, DropIn{Path: path, Data: data})
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read kubelet drop-ins: %w", err)
	}
	return found, nil
}

// Merge applies the drop-ins to base in their order, as JSON merge patches. The error contains all
// problems of all files, each with file and line.
func Merge(base *kubeletv1beta1.KubeletConfiguration, dropIns []DropIn) (*kubeletv1beta1.KubeletConfiguration, error) {
	merged, err := json.Marshal(base)
	if err != nil {
		return nil, fmt.Errorf("encode kubelet configuration: %w", err)
	}
	var own map[string]any
	if err := json.Unmarshal(merged, &own); err != nil {
		return nil, fmt.Errorf("decode kubelet configuration: %w", err)
	}
	var docs []*document.Document
	var problems []error
	for _, d := range dropIns {
		doc, patch, errs := check(d, own)
		if problems = append(problems, errs...); patch == nil {
			continue
		}
		docs = append(docs, doc)
		if merged, err = jsonpatch.MergePatch(merged, patch); err != nil {
			return nil, fmt.Errorf("merge %s: %w", d.Path, err)
		}
	}
	out := &kubeletv1beta1.KubeletConfiguration{}
	if err := json.Unmarshal(merged, out); err != nil && len(problems) == 0 {
		return nil, fmt.Errorf("decode merged kubelet configuration: %w", err)
	}
	if err := errors.Join(append(problems, checkReserved(out, docs))...); err != nil {
		return nil, err
	}
	return out, nil
}

// check decodes a drop-in strictly and converts it to JSON, which is nil if the file is not valid.
// own is kelp's configuration.
func check(d DropIn, own map[string]any) (*document.Document, []byte, []error) {
	doc, err := document.Parse(d.Path, d.Data)
	if err != nil {
		return nil, nil, []error{err}
	}
	if doc.APIVersion != kubeletv1beta1.SchemeGroupVersion.String() || doc.Kind != "KubeletConfiguration" {
		return nil, nil, []error{doc.Errorf("apiVersion", "apiVersion and kind must be %s and KubeletConfiguration", kubeletv1beta1.SchemeGroupVersion)}
	}
	given := &kubeletv1beta1.KubeletConfiguration{}
	errs := doc.Decode(given, removedFields)
	for _, f := range ownedFields {
		kelps, _, _ := unstructured.NestedFieldNoCopy(own, strings.Split(f.field, ".")...)
		if doc.Has(f.field) && !equal(doc.Value(f.field), kelps) {
			errs = append(errs, doc.Errorf(f.field, "%s is set by kelp; %s", f.field, f.advice))
		}
	}
	for _, gate := range slices.Sorted(maps.Keys(given.FeatureGates)) {
		if err := arguments.CheckGate(gate, given.FeatureGates[gate]); err != nil {
			errs = append(errs, doc.Errorf("featureGates."+gate, "%w", err))
		}
	}
	asJSON, err := yaml.YAMLToJSON(d.Data)
	if err != nil {
		return nil, nil, append(errs, fmt.Errorf("%s: %w", d.Path, err))
	}
	return doc, asJSON, errs
}

// checkReserved returns an error if reservations are enforced without their cgroups. Upstream
// checks this, too, but its error has no file and line.
func checkReserved(merged *kubeletv1beta1.KubeletConfiguration, docs []*document.Document) error {
	var errs []error
	for _, r := range []struct{ key, cgroup, field string }{
		{"kube-reserved", merged.KubeReservedCgroup, "kubeReservedCgroup"},
		{"system-reserved", merged.SystemReservedCgroup, "systemReservedCgroup"},
	} {
		if r.cgroup != "" || !slices.Contains(merged.EnforceNodeAllocatable, r.key) {
			continue
		}
		for _, doc := range slices.Backward(docs) {
			if doc.Has("enforceNodeAllocatable") {
				errs = append(errs, doc.Errorf("enforceNodeAllocatable", "enforceNodeAllocatable: %s requires %s, the cgroup to limit; pods cannot use the reserved resources without it, too", r.key, r.field))
				break
			}
		}
	}
	return errors.Join(errs...)
}

// equal reports whether two values are equal. Like upstream, it treats a zero value as unset.
func equal(given, own any) bool {
	return reflect.DeepEqual(given, own) || own == nil && (given == nil || reflect.ValueOf(given).IsZero())
}
