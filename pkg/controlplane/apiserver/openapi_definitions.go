package apiserver

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	"k8s.io/apiextensions-apiserver/pkg/client/informers/externalversions"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/version"
)

// outline is all that stays in memory of a CustomResourceDefinition for its specs.
type outline struct {
	metav1.ObjectMeta
	paths []string // of its specs in version 3; none unless it is established
	hash  [sha256.Size]byte
}

func outlineOf(d *apiextensionsv1.CustomResourceDefinition) (*outline, error) {
	o := &outline{ObjectMeta: metav1.ObjectMeta{Name: d.Name, ResourceVersion: d.ResourceVersion}}
	for _, v := range d.Spec.Versions {
		if v.Served && apihelpers.IsCRDConditionTrue(d, apiextensionsv1.Established) {
			o.paths = append(o.paths, pathOf(d, v.Name))
		}
	}
	// Its generation would not do: after a restore, the same number can get other content.
	content, err := d.Spec.Marshal()
	o.hash = sha256.Sum256(content)
	return o, err
}

func pathOf(d *apiextensionsv1.CustomResourceDefinition, version string) string {
	return "apis/" + d.Spec.Group + "/" + version
}

// hashOf identifies the spec that this version of kelp generates from some definitions.
func hashOf(list []*outline) string {
	hash := sha256.New()
	hash.Write([]byte(version.Version))
	for _, o := range list {
		hash.Write(o.hash[:])
		hash.Write(fmt.Append(nil, o.paths))
	}
	return fmt.Sprintf("%X", hash.Sum(nil))
}

// definitionIndex knows which CustomResourceDefinitions exist.
type definitionIndex struct {
	client  clientset.Interface
	factory externalversions.SharedInformerFactory
	store   cache.Store
}

func newDefinitionIndex(client clientset.Interface) definitionIndex {
	factory := externalversions.NewSharedInformerFactoryWithOptions(client, 0, externalversions.WithTransform(func(object any) (any, error) {
		if d, isWhole := object.(*apiextensionsv1.CustomResourceDefinition); isWhole {
			return outlineOf(d)
		}
		return object, nil
	}))
	return definitionIndex{client, factory, factory.Apiextensions().V1().CustomResourceDefinitions().Informer().GetStore()}
}

// run keeps the index current until ctx ends.
func (x definitionIndex) run(ctx context.Context) {
	var watches kubewatch.Group
	defer watches.Stop()
	watches.Start(ctx, x.factory)
	<-ctx.Done()
}

// list returns the outlines in the order of their names.
func (x definitionIndex) list() []*outline {
	list := kubewatch.Typed[*outline](x.store.List())
	slices.SortFunc(list, func(a, b *outline) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// byPath returns the outlines in each spec of version 3.
func (x definitionIndex) byPath() map[string][]*outline {
	groups := map[string][]*outline{}
	for _, o := range x.list() {
		for _, path := range o.paths {
			groups[path] = append(groups[path], o)
		}
	}
	return groups
}

// visit reads one definition after the other, and calls do for each of its served versions. It returns the hash of
// what it has read, which can be newer than the list.
func (x definitionIndex) visit(ctx context.Context, list []*outline, do func(*apiextensionsv1.CustomResourceDefinition, string)) (string, error) {
	var read []*outline
	for _, listed := range list {
		d, err := x.client.ApiextensionsV1().CustomResourceDefinitions().Get(ctx, listed.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("read CustomResourceDefinition: %w", err)
		}
		o, err := outlineOf(d)
		if err != nil {
			return "", err
		}
		read = append(read, o)
		for _, v := range d.Spec.Versions {
			if slices.Contains(o.paths, pathOf(d, v.Name)) {
				do(d, v.Name)
			}
		}
	}
	return hashOf(read), nil
}
