package deletions

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// needs are the cluster-wide objects that selected objects refer to, as RESOURCE/NAME. They include all that package
// namespace looks up in a snapshot.
type needs map[string]bool

func (n needs) has(r objects.Ref) bool {
	return r.Namespace == "" && n[r.Resource+"/"+r.Name]
}

// add adds what an object refers to. Many fields name a class, so any mention of one of those outside counts.
func (n needs) add(r objects.Ref, value stored, outside []*item) {
	n["customresourcedefinitions/"+resourceOf(r)] = true
	switch resourceOf(r) {
	case claims:
		n[pvs+"/"+decode[corev1.PersistentVolumeClaim](value).Spec.VolumeName] = true
	case "rolebindings", "clusterrolebindings": // both have the same fields
		if role := decode[rbacv1.RoleBinding](value).RoleRef; role.Kind == "ClusterRole" {
			n["clusterroles/"+role.Name] = true
		}
	}
	for _, owner := range value.metadata().OwnerReferences {
		resource, _ := meta.UnsafeGuessKindToResource(schema.GroupVersionKind{Kind: owner.Kind})
		n[resource.Resource+"/"+owner.Name] = true
	}
	for _, it := range outside {
		if strings.HasSuffix(it.Resource, "classes") && bytes.Contains(value, []byte(it.Name)) {
			n[it.Resource+"/"+it.Name] = true
		}
	}
}

// ties remembers which namespaces each object outside them belongs to, by key. So a snapshot reads only the
// cluster-wide objects that have changed since the last one.
type ties map[string]tie

type tie struct {
	modified   int64
	namespaces []string
}

// addTied adds the objects outside the namespace that belong to its Helm releases, or name its service accounts. It
// returns the ties for the next snapshot.
func (s *selection) addTied(ctx context.Context, known ties) (ties, error) {
	hasRelease := false
	for _, it := range s.items {
		hasRelease = hasRelease || isRelease(it.Ref)
	}
	found := ties{}
	var tied []*item
	for _, it := range s.outside {
		resource := resourceOf(it.Ref)
		if it.revision != s.revision && resource != helmCharts {
			continue // it was deleted before the burst, perhaps to revoke rights
		}
		mayBeInRelease := hasRelease && resource != pvs && resource != namespaces
		mayBeTied := mayBeInRelease || resource == "clusterrolebindings" || resource == helmCharts
		t, isKnown := known[it.key]
		if mayBeTied && t.modified != it.modified {
			kv, err := s.read(ctx, it)
			if err != nil {
				return known, err
			}
			t, isKnown = tie{it.modified, namespacesOf(it.Ref, s.history.plain(ctx, kv, it.revision))}, true
		}
		if isKnown {
			found[it.key] = t
		}
		if mayBeTied && slices.Contains(t.namespaces, s.namespace) && s.items[it.key] == nil {
			tied = append(tied, it)
		}
	}
	return found, s.addAll(ctx, tied)
}

func namespacesOf(r objects.Ref, value stored) (list []string) {
	switch resourceOf(r) {
	case helmCharts:
		var chart struct {
			Spec struct{ TargetNamespace string }
		}
		_ = json.Unmarshal(value, &chart) // then it has no target
		return []string{chart.Spec.TargetNamespace}
	case "clusterrolebindings":
		for _, subject := range decode[rbacv1.ClusterRoleBinding](value).Subjects {
			list = append(list, subject.Namespace)
		}
	}
	return append(list, value.metadata().Annotations["meta.helm.sh/release-namespace"])
}
