package networkpolicy

import (
	"path/filepath"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	networkinglisters "k8s.io/client-go/listers/networking/v1"
	"k8s.io/client-go/tools/cache"
)

func TestOnlyStaticPodsWithoutPoliciesStartOffline(t *testing.T) {
	t.Parallel()
	e := New(testConfig(), Inputs{Record: filepath.Join(t.TempDir(), "record")})
	check := func(namespace, source string, want bool) {
		t.Helper()
		pod := podIn(namespace, "10.42.0.2")
		pod.Annotations = map[string]string{"kubernetes.io/config.source": source}
		if got := e.startsOffline(pod); got != want {
			t.Errorf("pod from %s in %s starts: %t", source, namespace, got)
		}
	}
	check("open", "file", false) // nothing is known yet
	policies := cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)
	if err := policies.Add(&networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "closed", Name: "deny"}}); err != nil {
		t.Fatal(err)
	}
	e.recordNamespaces(t.Context(), networkinglisters.NewNetworkPolicyLister(policies))
	check("open", "file", true)
	check("open", "api", false)
	check("closed", "file", false)
}
