package gitops

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// maxError limits the errors of kustomize, which repeat each level.
const maxError = 300

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(name))
}

// kustomize builds the kustomizations that no other one includes. After a failure, it tries their parts.
func (r *reader) kustomize(files []string) {
	pending := map[string][]string{} // the parts of each one
	for _, name := range slices.DeleteFunc(slices.Clone(files), func(name string) bool { return !isKustomization(name) }) {
		var k types.Kustomization
		data, _ := os.ReadFile(name) // the build reports both errors
		_ = k.Unmarshal(normalize(data))
		k.FixKustomization()
		pending[name] = nil
		for _, part := range slices.Concat(k.Resources, k.Components) {
			pending[name] = append(pending[name], realPath(filepath.Join(filepath.Dir(name), part)))
		}
	}
	for len(pending) > 0 {
		all, included := slices.Sorted(maps.Keys(pending)), slices.Concat(slices.Collect(maps.Values(pending))...)
		roots := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(included, realPath(filepath.Dir(name))) })
		if len(roots) == 0 { // a cycle
			roots = all
		}
		for _, name := range roots {
			delete(pending, name)
			if r.seen[realPath(name)] {
				continue
			}
			if err := r.build(filepath.Dir(name)); err != nil {
				r.skip(name, "its files were read without its namespace and patches, because kustomize fails: "+printable.Shorten(err.Error(), maxError))
			}
		}
	}
}

// build adds the objects of a kustomization.
func (r *reader) build(directory string) (err error) {
	defer func() {
		if failure := recover(); failure != nil { // some malformed patches cause one
			err = fmt.Errorf("%v", failure)
		}
	}()
	files, options := &localFiles{FileSystem: filesys.MakeFsOnDisk(), root: directory}, krusty.MakeDefaultOptions()
	options.LoadRestrictions = types.LoadRestrictionsNone // as in Flux
	result, err := krusty.MakeKustomizer(options).Run(files, realPath(directory))
	if files.refused != nil { // kustomize takes it for a missing file
		return files.refused
	} else if err != nil {
		return err
	}
	objects := files.charts
	for _, resource := range result.Resources() {
		o := Object{&unstructured.Unstructured{}, directory, directory}
		if origin, _ := resource.GetOrigin(); origin != nil { // else the directory will do
			o.File = filepath.Join(directory, origin.Path+origin.ConfiguredIn)
		}
		_ = resource.SetOrigin(nil) // only removes an annotation
		text, err := resource.MarshalJSON()
		if err == nil {
			err = o.UnmarshalJSON(text)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", o.File, err)
		}
		objects = append(objects, o)
	}
	for _, name := range files.read {
		r.visit(name)
	}
	r.Objects, r.Gaps = append(r.Objects, objects...), append(r.Gaps, files.gaps...)
	return nil
}
