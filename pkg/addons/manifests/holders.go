package manifests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/apis"
)

const (
	claimKind      = "PersistentVolumeClaim"
	volumeKind     = "PersistentVolume"
	definitionKind = "CustomResourceDefinition"

	// The annotations with which Helm marks the objects of a release.
	releaseNameAnnotation      = "meta.helm.sh/release-name"
	releaseNamespaceAnnotation = "meta.helm.sh/release-namespace"
)

// holder says what an object with data needs to run on unchanged. Only a HelmChart has these fields.
type holder struct {
	releaseNamespace string
	inputs           []Ref
}

// holderSearch finds the holders: the bound claims, their PersistentVolumes, and each object that takes a holder with
// it when it is deleted. That is its namespace, its owner, its HelmChart, or the definition of its kind.
type holderSearch struct {
	kube    kubernetes.Interface
	dynamic dynamic.Interface
	mapping func(kind schema.GroupKind, version string) (*meta.RESTMapping, error)

	charts []apis.HelmChart
	found  map[Ref]holder
}

func (c *client) holders(ctx context.Context) (map[Ref]holder, error) {
	search := holderSearch{kube: c.kube, dynamic: c.dynamic, mapping: c.mapping}
	return search.run(ctx)
}

func (s *holderSearch) run(ctx context.Context) (map[Ref]holder, error) {
	list, err := s.kube.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list claims: %w", err)
	}
	claims := slices.DeleteFunc(list.Items, func(c corev1.PersistentVolumeClaim) bool { return !hasLastingData(&c) })
	if len(claims) == 0 {
		return nil, nil
	}
	if s.charts, err = s.listCharts(ctx); err != nil {
		return nil, err
	}
	sets, err := s.kube.AppsV1().StatefulSets("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list StatefulSets: %w", err)
	}
	s.found = map[Ref]holder{}
	var next []Ref
	for _, claim := range claims {
		s.found[Ref{Kind: claimKind, Namespace: claim.Namespace, Name: claim.Name}] = holder{}
		next = append(next, Ref{Kind: volumeKind, Name: claim.Spec.VolumeName})
		next = append(next, s.containersOf(&claim)...)
		// A StatefulSet takes its claims with it only if it owns them. But its chart has their passwords, and
		// its operator can delete them.
		for _, set := range sets.Items {
			if isClaimOf(&claim, &set) {
				next = append(next, s.containersOf(&set)...)
			}
		}
	}
	if err := s.add(ctx, next); err != nil {
		return nil, err
	}
	return s.found, s.addInputs(ctx)
}

// addInputs records the inputs of the HelmCharts that were found. With other values, an upgrade of a release can delete
// its claim.
func (s *holderSearch) addInputs(ctx context.Context) error {
	for _, chart := range s.charts {
		if _, holds := s.found[refOfChart(chart)]; !holds {
			continue
		}
		var config apis.HelmChartConfig
		o, err := s.dynamic.Resource(apis.HelmChartConfigs).Namespace(chart.Namespace).Get(ctx, chart.Name, metav1.GetOptions{})
		if err == nil {
			config, err = apis.Decode[apis.HelmChartConfig](o)
		}
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("read the HelmChartConfig of %s: %w", refOfChart(chart), err)
		}
		s.found[refOfChart(chart)] = holder{releaseNamespace: installedIn(chart), inputs: inputsOf(chart, config)}
	}
	return nil
}

func inputsOf(chart apis.HelmChart, config apis.HelmChartConfig) []Ref {
	inputs := []Ref{{Group: apis.HelmCharts.Group, Kind: apis.HelmChartConfigKind, Namespace: chart.Namespace, Name: chart.Name}}
	add := func(kind string, to *apis.Reference) {
		if to != nil {
			inputs = append(inputs, Ref{Kind: kind, Namespace: chart.Namespace, Name: to.Name})
		}
	}
	for _, values := range slices.Concat(chart.Spec.ValuesSecrets, config.Spec.ValuesSecrets) {
		add("Secret", &apis.Reference{Name: values.Name})
	}
	add("Secret", chart.Spec.AuthSecret)
	add("Secret", chart.Spec.DockerRegistrySecret)
	add("ConfigMap", chart.Spec.RepoCAConfigMap)
	return inputs
}

func refOfChart(chart apis.HelmChart) Ref {
	return Ref{Group: apis.HelmCharts.Group, Kind: apis.HelmChartKind, Namespace: chart.Namespace, Name: chart.Name}
}

func installedIn(chart apis.HelmChart) string {
	return cmp.Or(chart.Status.Namespace, chart.ReleaseNamespace())
}

// hasLastingData reports whether a claim is bound, unless it is being deleted or ends with its pod.
func hasLastingData(claim *corev1.PersistentVolumeClaim) bool {
	owner := metav1.GetControllerOf(claim)
	isEphemeral := owner != nil && owner.APIVersion == "v1" && owner.Kind == "Pod"
	return claim.Spec.VolumeName != "" && claim.DeletionTimestamp == nil && !isEphemeral
}

func isClaimOf(claim *corev1.PersistentVolumeClaim, set *appsv1.StatefulSet) bool {
	for _, template := range set.Spec.VolumeClaimTemplates {
		ordinal, matches := strings.CutPrefix(claim.Name, template.Name+"-"+set.Name+"-")
		if matches && claim.Namespace == set.Namespace && strings.Trim(ordinal, "0123456789") == "" {
			return true
		}
	}
	return false
}

func (s *holderSearch) listCharts(ctx context.Context) ([]apis.HelmChart, error) {
	list, err := s.dynamic.Resource(apis.HelmCharts).List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil // the kind is not defined
	}
	if err != nil {
		return nil, fmt.Errorf("list HelmCharts: %w", err)
	}
	return apis.DecodeAll[apis.HelmChart](list.Items)
}

// add records holders, and all that contains them.
func (s *holderSearch) add(ctx context.Context, refs []Ref) error {
	for _, r := range refs {
		mapping, err := s.mapping(schema.GroupKind{Group: r.Group, Kind: r.Kind}, "")
		if meta.IsNoMatchError(err) {
			continue // without its kind, the object does not exist
		}
		if err != nil {
			return fmt.Errorf("look up %s: %w", r, err)
		}
		if mapping.Scope.Name() == meta.RESTScopeNameRoot {
			r.Namespace = ""
		} else if r.Namespace == "" {
			continue // such an owner is invalid, and Kubernetes deletes nothing for it
		}
		if _, found := s.found[objectOf(r)]; found {
			continue
		}
		s.found[objectOf(r)] = holder{}
		o, err := s.dynamic.Resource(mapping.Resource).Namespace(r.Namespace).Get(ctx, r.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) || apierrors.IsMethodNotSupported(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", r, err)
		}
		next := s.containersOf(o)
		if strings.Contains(r.Group, ".") && r.Kind != definitionKind {
			next = append(next, Ref{Group: "apiextensions.k8s.io", Kind: definitionKind, Name: mapping.Resource.GroupResource().String()})
		}
		if err := s.add(ctx, next); err != nil {
			return err
		}
	}
	return nil
}

// containersOf returns the namespace, the owners and the HelmCharts of an object.
func (s *holderSearch) containersOf(o metav1.Object) (refs []Ref) {
	if o.GetNamespace() != "" {
		refs = append(refs, Ref{Kind: "Namespace", Name: o.GetNamespace()})
	}
	for _, owner := range o.GetOwnerReferences() {
		kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind()
		// Tenants write these references, and must not prevent the end of their access, or fail the search.
		if !grantsAccess(kind) && len(rest.IsValidPathSegmentName(owner.Name)) == 0 {
			refs = append(refs, Ref{Group: kind.Group, Kind: kind.Kind, Namespace: o.GetNamespace(), Name: owner.Name})
		}
	}
	for _, chart := range s.charts {
		if isOfRelease(o, chart) {
			refs = append(refs, refOfChart(chart))
		}
	}
	return refs
}

func grantsAccess(kind schema.GroupKind) bool {
	return kind.Group == rbacv1.GroupName || kind == schema.GroupKind{Kind: "ServiceAccount"} || kind == schema.GroupKind{Kind: "Secret"}
}

// isOfRelease reports whether an object belongs to the release of a HelmChart. The annotations alone do not count in
// another namespace, where a tenant can have set them.
func isOfRelease(o metav1.Object, chart apis.HelmChart) bool {
	namespace := installedIn(chart)
	annotations := o.GetAnnotations()
	if annotations[releaseNameAnnotation] != chart.Name || annotations[releaseNamespaceAnnotation] != namespace {
		return false
	}
	if o.GetNamespace() == "" || o.GetNamespace() == namespace {
		return true
	}
	return slices.ContainsFunc(chart.Status.Objects, func(listed apis.ReleaseObject) bool {
		return listed.Namespace == o.GetNamespace() && listed.Name == o.GetName()
	})
}
