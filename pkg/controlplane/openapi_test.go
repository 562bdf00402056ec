package controlplane_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery/cached/disk"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/kube-openapi/pkg/handler3"

	"github.com/kelp-project/kelp/pkg/config"
)

// custom matches the groups of the CustomResourceDefinitions that kelp installs.
var custom = regexp.MustCompile(`kelp|cattle|traefik|gateway`)

// specsArePublished reads the OpenAPI specs of built-in and custom resources. The Gateway API must be
// installed.
func specsArePublished(t testing.TB, p *plane, cfg config.Config, client kubernetes.Interface) {
	t.Helper()
	admin := must(clientcmd.BuildConfigFromFlags("", cfg.Kubeconfig.Path))(t)
	direct := must(rest.HTTPClientFor(admin))(t)
	// The server redirects if a spec has another hash than in the list.
	direct.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	get := func(path string) []byte {
		response := must(direct.Get(admin.Host + path))(t)
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Errorf("%s has status %d", path, response.StatusCode)
		}
		return must(io.ReadAll(response.Body))(t)
	}
	var list handler3.OpenAPIV3Discovery
	p.ready("list of specs", func(context.Context) error {
		err := json.Unmarshal(get("/openapi/v3"), &list)
		if _, listed := list.Paths["apis/gateway.networking.k8s.io/v1"]; err == nil && !listed {
			err = errors.New("it does not have the Gateway API")
		}
		return err
	})
	for path, spec := range list.Paths {
		if !custom.MatchString(path) { // the list can be a second behind their definitions
			get(spec.ServerRelativeURL)
		}
	}
	v2 := map[string]bool{}
	for _, schema := range must(client.Discovery().OpenAPISchema())(t).GetDefinitions().GetAdditionalProperties() {
		v2[schema.GetName()] = true
	}
	for path, kind := range map[string]string{
		"api/v1":                            "io.k8s.api.core.v1.Pod",
		"apis/apps/v1":                      "io.k8s.api.apps.v1.Deployment",
		"apis/metrics.k8s.io/v1beta1":       "io.k8s.metrics.pkg.apis.metrics.v1beta1.NodeMetrics",
		"apis/apiregistration.k8s.io/v1":    "io.k8s.kube-aggregator.pkg.apis.apiregistration.v1.APIService",
		"apis/apiextensions.k8s.io/v1":      "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.CustomResourceDefinition",
		"apis/gateway.networking.k8s.io/v1": "io.k8s.networking.gateway.v1.HTTPRoute",
	} {
		if !strings.Contains(string(get("/openapi/v3/"+path)), `"`+kind+`"`) {
			t.Errorf("version 3 of %s does not have %s", path, kind)
		}
		if !v2[kind] {
			t.Errorf("version 2 does not have %s", kind)
		}
	}
}

const gadgets = `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "gadgets.example.test"},
"spec": {"group": "example.test", "scope": "Namespaced", "names": {"plural": "gadgets", "kind": "Gadget"}, "versions": [{"name": "v1", "served": true,
"storage": true, "schema": {"openAPIV3Schema": {"type": "object", "properties": {%q: {"type": "string"}}}}}]}}`

// specsFollowDefinitions creates, changes and deletes a definition, and reads both versions as a client with a cache.
func specsFollowDefinitions(t testing.TB, p *plane, cfg config.Config, client kubernetes.Interface) {
	t.Helper()
	const definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/gadgets.example.test"
	cached := must(disk.NewCachedDiscoveryClientForConfig(must(clientcmd.BuildConfigFromFlags("", cfg.Kubeconfig.Path))(t), t.TempDir(), t.TempDir(), 0))(t)
	await := func(want string) {
		p.ready("specs with the field "+want, func(ctx context.Context) error {
			v2, err := cached.RESTClient().Get().AbsPath("/openapi/v2").DoRaw(ctx)
			cached.Invalidate() // all but the cache of HTTP
			paths, listErr := cached.OpenAPIV3().Paths()
			var v3 []byte
			if spec, listed := paths["apis/example.test/v1"]; listed && err == nil {
				v3, err = spec.Schema("application/json")
			}
			for _, text := range [][]byte{v2, v3} {
				if got := regexp.MustCompile(`gadget(Colour|Weight)`).Find(text); string(got) != want {
					err = errors.Join(err, fmt.Errorf("a spec has the field %q", got))
				}
			}
			return errors.Join(err, listErr)
		})
	}
	api := client.Discovery().RESTClient()
	for _, field := range []string{"gadgetColour", "gadgetWeight"} {
		must(api.Patch(types.ApplyPatchType).AbsPath(definition).Param("fieldManager", "test").Body(fmt.Appendf(nil, gadgets, field)).DoRaw(p.ctx))(t)
		await(field)
	}
	must(api.Delete().AbsPath(definition).DoRaw(p.ctx))(t)
	await("")
}

// policiesAreChecked checks that the status of a policy reports unknown fields. The controller reads
// the type of a custom resource from its spec.
func policiesAreChecked(t testing.TB, p *plane, client kubernetes.Interface) {
	t.Helper()
	policies := client.AdmissionregistrationV1().ValidatingAdmissionPolicies()
	for resource, group := range map[string]string{"deployments": "apps", "httproutes": "gateway.networking.k8s.io"} {
		rule := admissionv1.RuleWithOperations{
			Operations: []admissionv1.OperationType{admissionv1.Create},
			Rule:       admissionv1.Rule{APIGroups: []string{group}, APIVersions: []string{"v1"}, Resources: []string{resource}},
		}
		must(policies.Create(p.ctx, &admissionv1.ValidatingAdmissionPolicy{
			ObjectMeta: metav1.ObjectMeta{Name: resource},
			Spec: admissionv1.ValidatingAdmissionPolicySpec{
				MatchConstraints: &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: rule}}},
				Validations:      []admissionv1.Validation{{Expression: "object.spec.colour == 'red'"}},
			},
		}, metav1.CreateOptions{}))(t)
		p.ready("policy for "+resource, func(ctx context.Context) error {
			policy, err := policies.Get(ctx, resource, metav1.GetOptions{})
			if err != nil || policy.Status.TypeChecking == nil {
				return errors.Join(err, errors.New("it is not checked"))
			}
			if warnings := fmt.Sprint(policy.Status.TypeChecking.ExpressionWarnings); !strings.Contains(warnings, "undefined field 'colour'") {
				return fmt.Errorf("its warnings are %s", warnings)
			}
			return nil
		})
	}
}
