package manifests

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/apis"
)

// searchIn returns a search in objects that are written as APIVERSION KIND, followed by their other fields in YAML.
func searchIn(t *testing.T, objects ...string) (*holderSearch, *dynamicfake.FakeDynamicClient) {
	t.Helper()
	kinds := []schema.GroupVersionKind{
		{Version: "v1", Kind: "Namespace"}, {Version: "v1", Kind: volumeKind}, {Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"},
		{Group: "apps", Version: "v1", Kind: "StatefulSet"}, {Group: "db.test", Version: "v1", Kind: "Cluster"},
		{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "RoleBinding"}, apis.HelmCharts.GroupVersion().WithKind(apis.HelmChartKind),
	}
	var versions []schema.GroupVersion
	for _, kind := range kinds {
		versions = append(versions, kind.GroupVersion())
	}
	mapper := meta.NewDefaultRESTMapper(slices.Compact(versions))
	for i, kind := range kinds {
		scope := meta.RESTScopeNamespace
		if i < 3 {
			scope = meta.RESTScopeRoot
		}
		mapper.Add(kind, scope)
	}
	var all, builtIn []runtime.Object
	for _, text := range objects {
		parts := strings.SplitN(text, " ", 3)
		encoded, err := yaml.YAMLToJSON([]byte("{apiVersion: " + parts[0] + ", kind: " + parts[1] + ", " + parts[2] + "}"))
		must(t, err)
		o := &unstructured.Unstructured{}
		must(t, o.UnmarshalJSON(encoded))
		all = append(all, o)
		if typed, err := runtime.Decode(scheme.Codecs.UniversalDeserializer(), encoded); err == nil {
			builtIn = append(builtIn, typed)
		}
	}
	client := dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{apis.HelmCharts: "HelmChartList"}, all...)
	mapping := func(kind schema.GroupKind, version string) (*meta.RESTMapping, error) {
		return mapper.RESTMapping(kind, version)
	}
	return &holderSearch{kube: fake.NewClientset(builtIn...), dynamic: client, mapping: mapping}, client
}

func boundClaim(metadata string) string {
	return "v1 PersistentVolumeClaim spec: {volumeName: pv}, metadata: {namespace: shop, name: data-db-0, " + metadata + "}"
}

func ownedBy(apiVersion, kind, name string) string {
	return "ownerReferences: [{apiVersion: " + apiVersion + ", kind: " + kind + ", name: " + name + ", controller: true}]"
}

func TestHoldersAreAllThatTakeBoundClaimWithThem(t *testing.T) {
	t.Parallel()
	const (
		chart     = "helm.cattle.io/v1 HelmChart metadata: {namespace: charts, name: db}, spec: {targetNamespace: shop}"
		ofChart   = "annotations: {meta.helm.sh/release-name: db, meta.helm.sh/release-namespace: shop}"
		ofOther   = "annotations: {meta.helm.sh/release-name: db, meta.helm.sh/release-namespace: other}"
		otherOne  = "helm.cattle.io/v1 HelmChart metadata: {namespace: charts, name: db}, spec: {targetNamespace: other}"
		templates = "apps/v1 StatefulSet spec: {volumeClaimTemplates: [{metadata: {name: data}}]}, "
	)
	plain := []string{"Namespace shop", "PersistentVolume pv", "PersistentVolumeClaim shop/data-db-0"}
	withChart := append([]string{"CustomResourceDefinition.apiextensions.k8s.io helmcharts.helm.cattle.io", "HelmChart.helm.cattle.io charts/db", "Namespace charts"}, plain...)
	for name, c := range map[string]struct{ objects, want []string }{
		"a pending claim":        {[]string{"v1 PersistentVolumeClaim metadata: {namespace: shop, name: data}"}, nil},
		"an ephemeral claim":     {[]string{boundClaim(ownedBy("v1", "Pod", "web"))}, nil},
		"a deleted claim":        {[]string{boundClaim(`deletionTimestamp: "2027-01-02T03:04:05Z"`)}, nil},
		"a bound claim":          {[]string{boundClaim(""), chart}, plain},
		"of a chart":             {[]string{boundClaim(ofChart), chart}, withChart},
		"of another release":     {[]string{boundClaim(ofChart), otherOne}, plain},
		"with false annotations": {[]string{boundClaim(ofOther), otherOne}, plain},
		"of a chart that is installed elsewhere": {
			[]string{boundClaim(ofOther), otherOne + ", status: {objects: [{namespace: shop, name: data-db-0}]}"}, withChart,
		},
		"in the namespace of a chart": {[]string{boundClaim(""), "v1 Namespace metadata: {name: shop, " + ofChart + "}", chart}, withChart},
		"of a StatefulSet of a chart": {[]string{boundClaim(""), templates + "metadata: {namespace: shop, name: db, " + ofChart + "}", chart}, withChart},
		"of a StatefulSet that deletes it": {
			[]string{boundClaim(ownedBy("apps/v1", "StatefulSet", "db")), templates + "metadata: {namespace: shop, name: db}"},
			append([]string{"StatefulSet.apps shop/db"}, plain...),
		},
		"of an operator whose chart has the definition": {
			[]string{
				boundClaim(ownedBy("db.test/v1", "Cluster", "db")), "db.test/v1 Cluster metadata: {namespace: shop, name: db}", chart,
				"apiextensions.k8s.io/v1 CustomResourceDefinition metadata: {name: clusters.db.test, " + ofChart + "}",
			},
			append([]string{"Cluster.db.test shop/db", "CustomResourceDefinition.apiextensions.k8s.io clusters.db.test"}, withChart...),
		},
		"that names a binding as its owner": {[]string{boundClaim(ownedBy("rbac.authorization.k8s.io/v1", "RoleBinding", "tenant"))}, plain},
		"with an owner of an unknown kind":  {[]string{boundClaim(ownedBy("gone.test/v1", "Thing", "db"))}, plain},
		"with an owner of an invalid name":  {[]string{boundClaim(ownedBy("apps/v1", "StatefulSet", "a/b"))}, plain},
	} {
		search, _ := searchIn(t, c.objects...)
		found, err := search.run(t.Context())
		var got []string
		for r := range found {
			got = append(got, r.String())
		}
		slices.Sort(got)
		if diff := cmp.Diff(slices.Sorted(slices.Values(c.want)), got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestChartWithDataNeedsItsValuesAndCredentials(t *testing.T) {
	t.Parallel()
	search, _ := searchIn(t,
		boundClaim("annotations: {meta.helm.sh/release-name: db, meta.helm.sh/release-namespace: shop}"),
		"helm.cattle.io/v1 HelmChart metadata: {namespace: charts, name: db}, spec: {targetNamespace: shop, valuesSecrets: [{name: a}], authSecret: {name: login}}",
		"helm.cattle.io/v1 HelmChartConfig metadata: {namespace: charts, name: db}, spec: {valuesSecrets: [{name: b}]}")
	found, err := search.run(t.Context())
	must(t, err)
	chart := found[Ref{Group: apis.HelmCharts.Group, Kind: apis.HelmChartKind, Namespace: "charts", Name: "db"}]
	got := []string{chart.releaseNamespace}
	for _, r := range chart.inputs {
		got = append(got, r.String())
	}
	want := []string{"shop", "HelmChartConfig.helm.cattle.io charts/db", "Secret charts/a", "Secret charts/b", "Secret charts/login"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFailedLookupFailsSearchForHolders(t *testing.T) {
	t.Parallel()
	timeout := errors.New("timeout")
	for _, resource := range []string{"helmcharts", "clusters", "namespaces"} {
		search, client := searchIn(t, boundClaim(ownedBy("db.test/v1", "Cluster", "db")))
		client.PrependReactor("*", resource, func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, timeout })
		if _, err := search.run(t.Context()); !errors.Is(err, timeout) {
			t.Errorf("without %s, the error is %v", resource, err)
		}
	}
}
