package release

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	v1 "helm.sh/helm/v4/pkg/release/v1"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/yaml"
)

// followRemovedKinds adapts the stored revisions that an upgrade or a deletion reads to the kinds that
// the cluster has now. Helm refuses both if it cannot look up one of their objects.
func (c *cluster) followRemovedKinds(history []*v1.Release) error {
	kinds, err := discoverKinds(c.discovery)
	if err != nil {
		return err
	}
	for _, rel := range inEffect(history) {
		if !kinds.adaptRelease(rel) {
			continue
		}
		if err := c.helm.Releases.Update(rel); err != nil {
			return fmt.Errorf("remove kinds that no longer exist from revision %d: %w", rel.Version, err)
		}
	}
	return nil
}

// servedKinds is what the API serves.
type servedKinds struct {
	versions map[schema.GroupKind][]string
	// silent are the groups whose API server did not answer. Their objects may well exist.
	silent []string
}

func discoverKinds(client discovery.ServerResourcesInterface) (servedKinds, error) {
	kinds := servedKinds{versions: map[schema.GroupKind][]string{}}
	_, lists, err := client.ServerGroupsAndResources()
	failed, partial := discovery.GroupDiscoveryFailedErrorGroups(err)
	if err != nil && !partial {
		return kinds, fmt.Errorf("list the kinds of the cluster: %w", err)
	}
	for version := range failed {
		kinds.silent = append(kinds.silent, version.Group)
	}
	for _, list := range lists {
		for _, resource := range list.APIResources {
			kind := schema.FromAPIVersionAndKind(list.GroupVersion, resource.Kind)
			kinds.versions[kind.GroupKind()] = append(kinds.versions[kind.GroupKind()], kind.Version)
		}
	}
	return kinds, nil
}

// adaptRelease adapts the objects and hooks of a revision, and reports whether that has changed any.
func (k servedKinds) adaptRelease(rel *v1.Release) bool {
	manifest := k.adapt(rel.Manifest)
	changed := manifest != rel.Manifest
	rel.Manifest = manifest
	for _, hook := range rel.Hooks {
		manifest := k.adapt(hook.Manifest)
		changed = changed || manifest != hook.Manifest
		hook.Manifest = manifest
	}
	rel.Hooks = slices.DeleteFunc(rel.Hooks, func(h *v1.Hook) bool { return h.Manifest == "" })
	return changed
}

// adapt returns a manifest without the objects whose kind is gone. An object whose kind has only lost
// its version still exists, and gets another version. If neither occurs, the text stays the same.
func (k servedKinds) adapt(manifest string) string {
	documents := releaseutil.SplitManifests(manifest)
	order := slices.Collect(maps.Keys(documents))
	sort.Sort(releaseutil.BySplitManifestsOrder(order))
	var kept []string
	changed := false
	for _, name := range order {
		objects := objectsIn(documents[name])
		if !slices.ContainsFunc(objects, k.lacks) {
			kept = append(kept, documents[name])
			continue
		}
		changed = true
		kept = append(kept, k.remaining(objects)...)
	}
	if !changed {
		return manifest
	}
	return strings.Join(kept, "\n---\n")
}

// remaining returns a document for each of the objects that can still exist.
func (k servedKinds) remaining(objects []*unstructured.Unstructured) []string {
	var documents []string
	for _, o := range objects {
		if k.lacks(o) {
			kind := o.GroupVersionKind().GroupKind()
			if len(k.versions[kind]) == 0 {
				continue
			}
			o.SetGroupVersionKind(kind.WithVersion(k.versions[kind][0]))
		}
		text, _ := yaml.Marshal(o) // it was decoded from YAML
		documents = append(documents, string(text))
	}
	return documents
}

// lacks reports whether the API is known not to serve the kind and version of an object.
func (k servedKinds) lacks(o *unstructured.Unstructured) bool {
	kind := o.GroupVersionKind()
	return !slices.Contains(k.silent, kind.Group) && !slices.Contains(k.versions[kind.GroupKind()], kind.Version)
}

// objectsIn returns the object in a document, or the items of a list. Invalid documents are left to Helm.
func objectsIn(document string) []*unstructured.Unstructured {
	text, err := yaml.YAMLToJSON([]byte(document))
	if err != nil {
		return nil
	}
	decoded, err := runtime.Decode(unstructured.UnstructuredJSONScheme, text)
	if err != nil {
		return nil
	}
	var objects []*unstructured.Unstructured
	switch o := decoded.(type) {
	case *unstructured.Unstructured:
		objects = append(objects, o)
	case *unstructured.UnstructuredList:
		for i := range o.Items {
			objects = append(objects, &o.Items[i])
		}
	}
	return objects
}
