package gitops

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// localFiles shows kustomize its files without what needs the network, a program or a key. It has no
// option for that.
type localFiles struct {
	filesys.FileSystem
	root    string
	read    []string
	charts  []Object // helmCharts, as HelmCharts
	gaps    []Gap
	refused error
}

// ReadFile implements filesys.FileSystem.
func (f *localFiles) ReadFile(path string) ([]byte, error) {
	data, err := f.FileSystem.ReadFile(path)
	if err != nil {
		return nil, err
	}
	f.read = append(f.read, path)
	if data = normalize(data); !isKustomization(path) {
		return data, nil
	}
	var k types.Kustomization
	if err = k.Unmarshal(data); err == nil {
		err = f.restrict(&k, path)
	}
	if err != nil {
		f.refused = err
		return nil, err
	}
	return json.Marshal(k)
}

var (
	remoteFile = regexp.MustCompile(`(?i)^([^=\s]*=)?https?:`)
	inline     = regexp.MustCompile(`[\n{]`)
)

func (f *localFiles) restrict(k *types.Kustomization, path string) error {
	relative, _ := filepath.Rel(realPath(f.root), path) // both are absolute
	name := filepath.Join(f.root, relative)
	k.FixKustomization()
	k.Resources, k.Components = f.existing(name, k.Resources), f.existing(name, k.Components)
	if len(k.Generators)+len(k.Transformers) > 0 {
		f.gaps = append(f.gaps, Gap{File: name, Reason: "its generators and transformers were not run: " + Render})
	}
	for _, c := range k.HelmCharts {
		chart := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"chart": c.Name, "values": c.ValuesInline}}}
		chart.SetGroupVersionKind(apis.Helm.WithKind(apis.HelmChartKind))
		chart.SetName(c.Name)
		f.charts = append(f.charts, Object{chart, name, f.root})
	}
	k.Generators, k.Transformers, k.Validators, k.SecretGenerator, k.HelmCharts, k.Crds, k.OpenAPI = nil, nil, nil, nil, nil, nil, nil
	k.BuildMetadata = []string{types.OriginAnnotations}
	// Kustomize prints a warning for each old field that remains.
	if err := k.FixKustomizationPreMarshalling(patchFiles{}); err != nil {
		return err
	}
	if slices.ContainsFunc(filesOf(k), remoteFile.MatchString) {
		return errors.New("it needs a file from the network")
	}
	return nil
}

// patchFiles lets kustomize tell the name of a patch from its text.
type patchFiles struct{ filesys.FileSystem }

// ReadFile implements filesys.FileSystem.
func (patchFiles) ReadFile(name string) ([]byte, error) {
	if inline.MatchString(name) {
		return nil, errors.New("not the name of a file")
	}
	return nil, nil
}

// existing returns the parts of a kustomization that are on this machine, in a form that is no URL.
func (f *localFiles) existing(name string, parts []string) (local []string) {
	for _, part := range parts {
		if f.Exists(filepath.Join(realPath(filepath.Dir(name)), part)) {
			local = append(local, "./"+part)
		} else {
			f.gaps = append(f.gaps, Gap{File: name, Reason: printable.Redact(part) + " is not among the files: add it if it has routes or policies"})
		}
	}
	return local
}

// filesOf returns the files that a kustomization needs besides its parts.
func filesOf(k *types.Kustomization) []string {
	files := slices.Clone(k.Configurations)
	for _, p := range k.Patches {
		files = append(files, p.Path)
	}
	for _, r := range k.Replacements {
		files = append(files, r.Path)
	}
	for _, g := range k.ConfigMapGenerator {
		files = slices.Concat(files, g.FileSources, g.EnvSources)
	}
	return files
}
