package helm

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/apis"
)

// objects are Secrets and ConfigMaps by name.
type objects map[string]map[string]string

func (o objects) configMap(name string) (map[string]string, error) {
	if o[name] == nil {
		return nil, apierrors.NewNotFound(schema.GroupResource{Resource: "objects"}, name)
	}
	return o[name], nil
}

func (o objects) secret(name string) (map[string][]byte, error) {
	data, err := o.configMap(name)
	bytes := map[string][]byte{}
	for key, value := range data {
		bytes[key] = []byte(value)
	}
	return bytes, err
}

// parse decodes a HelmChart or HelmChartConfig.
func parse(t *testing.T, text string, into any) {
	t.Helper()
	o := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), &o.Object); err != nil {
		t.Fatal(err)
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, into); err != nil {
		t.Fatal(err)
	}
}

func request(t *testing.T, spec, config string, from reader) (release.Request, error) {
	t.Helper()
	var c apis.HelmChart
	var overrides apis.HelmChartConfig
	parse(t, "metadata: {name: web, namespace: kube-system}\nspec: "+spec, &c)
	if config != "" {
		parse(t, "metadata: {name: web, namespace: kube-system}\nspec: "+config, &overrides)
	}
	return desired(c, overrides, from)
}

func TestDesiredRelease(t *testing.T) {
	t.Parallel()
	from := objects{
		"login": {"username": "ali", "password": "secret"}, "ca": {"b.crt": "two", "a.crt": "one"},
		"values": {"a": "from: secret", "b": "more: secret"}, "registry": {".dockerconfigjson": "{}"},
	}
	got, err := request(t, `
  chart: web
  repo: https://charts.example
  version: 1.2.3
  targetNamespace: shop
  createNamespace: true
  timeout: 90s
  takeOwnership: true
  authSecret: {name: login}
  authPassCredentials: true
  dockerRegistrySecret: {name: registry}
  repoCA: zero
  repoCAConfigMap: {name: ca}
  insecureSkipTLSVerify: true
  plainHTTP: true
  set: {replicas: 2, image.tag: "1"}
  values: {a: 1}
  valuesContent: "a: 2"
  valuesSecrets: [{name: values, keys: [b, a]}, {name: missing, keys: [c], ignoreUpdates: true}]
  jobImage: example.com/helm:1
  podSecurityContext: {runAsUser: 1}
  backOffLimit: 3
  bootstrap: true
`, `{valuesContent: "a: 3", failurePolicy: reinstall, serverSide: false, forceConflicts: false}`, from)
	if err != nil {
		t.Fatal(err)
	}
	want := release.Request{
		Name: "web", Namespace: "shop", Timeout: 90 * time.Second, CreateNamespace: true, TakeOwnership: true, Reinstall: true, ServerSide: "false", KeepConflicts: true,
		Set: map[string]any{"replicas": float64(2), "image.tag": "1"}, Inputs: got.Inputs,
		Values: []release.Values{
			{Origin: "valuesContent", Text: "a: 2"}, {Origin: "values", Text: `{"a":1}`},
			{Origin: "key b of Secret values", Text: "more: secret"}, {Origin: "key a of Secret values", Text: "from: secret"},
			{Origin: "HelmChartConfig: valuesContent", Text: "a: 3"},
		},
		Chart: release.Source{
			Chart: "web", Version: "1.2.3", Repo: "https://charts.example", CA: "zero\none\ntwo", SkipTLSVerify: true, PlainHTTP: true,
			User: "ali", Password: "secret", PassCredentials: true, DockerConfig: []byte("{}"),
		},
	}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(release.Source{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestImpossibleDemandsAreErrors(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]string{
		`{version: 1.0.0}`:                                         "set chart or chartContent",
		`{chart: web, helmVersion: v2}`:                            "helmVersion v2 is not supported",
		`{chart: web, driver: sql}`:                                "driver sql is not supported",
		`{chart: web, timeout: soon}`:                              "timeout: ",
		`{chartContent: "%"}`:                                      "chartContent is not in base64",
		`{chart: web, authSecret: {name: none}}`:                   `authSecret: objects "none" not found`,
		`{chart: web, repoCAConfigMap: {name: none}}`:              "repoCAConfigMap: ",
		`{chart: web, dockerRegistrySecret: {name: values}}`:       "has no key .dockerconfigjson",
		`{chart: web, valuesSecrets: [{name: none}]}`:              "valuesSecrets: ",
		`{chart: web, valuesSecrets: [{name: values, keys: [b]}]}`: "Secret values has no key b",
	} {
		if _, err := request(t, spec, "", objects{"values": {"a": ""}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", spec, err, want)
		}
	}
}

// Only a change of what is installed upgrades a release.
func TestInputsChangeWithTheRelease(t *testing.T) {
	t.Parallel()
	inputs := func(spec, config, secret string) string {
		t.Helper()
		r, err := request(t, spec, config, objects{"values": {"a": secret}})
		if err != nil || len(r.Inputs) != 40 {
			t.Fatalf("%q, %v", r.Inputs, err)
		}
		return r.Inputs
	}
	const spec = `{chart: web, valuesContent: "a: 1", valuesSecrets: [{name: values, keys: [a]}]}`
	const ignoring = `{chart: web, valuesContent: "a: 1", valuesSecrets: [{name: values, keys: [a], ignoreUpdates: true}]}`
	first := inputs(spec, "", "x")
	for name, now := range map[string]string{
		"same": inputs(strings.Replace(spec, "chart: web", "chart: web, timeout: 1m, failurePolicy: abort", 1), "", "x"),
	} {
		if now != first {
			t.Errorf("%s: the release would be upgraded", name)
		}
	}
	for name, now := range map[string]string{
		"version": inputs(strings.Replace(spec, "chart: web", "chart: web, version: 1.0.0", 1), "", "x"),
		"values":  inputs(strings.Replace(spec, "a: 1", "a: 2", 1), "", "x"),
		"secret":  inputs(spec, "", "y"),
		"config":  inputs(spec, `{valuesContent: "a: 1"}`, "x"),
		"content": inputs(`{chartContent: "`+base64.StdEncoding.EncodeToString([]byte("x"))+`"}`, "", "x"),
	} {
		if now == first {
			t.Errorf("another %s does not upgrade the release", name)
		}
	}
	if inputs(ignoring, "", "x") != inputs(ignoring, "", "y") {
		t.Error("a change of a Secret with ignoreUpdates upgrades the release")
	}
}

func TestDecide(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		s      state
		policy string
		want   step
	}{
		{state{}, "", apply},
		{state{1, "deployed", "new", ""}, "", nothing},
		{state{1, "deployed", "old", ""}, abort, apply},
		{state{1, "deployed", "", ""}, "", apply}, // installed with the helm command
		{state{2, "failed", "new", ""}, "", apply},
		{state{2, "failed", "new", ""}, abort, stay},
		{state{2, "failed", "old", ""}, abort, apply},
		{state{2, "pending-upgrade", "new", ""}, abort, apply},
	} {
		if got := decide(c.s, "new", c.policy); got != c.want {
			t.Errorf("%+v with policy %q: %q, want %q", c.s, c.policy, got, c.want)
		}
	}
}

func TestDeletionKeepsWhatHelmChartFailedToTakeOver(t *testing.T) {
	t.Parallel()
	adopting, worked := apis.HelmChart{Spec: apis.HelmChartSpec{TakeOwnership: true}}, apis.HelmChart{Spec: apis.HelmChartSpec{TakeOwnership: true}, Status: apis.HelmChartStatus{Revision: 1}}
	for name, c := range map[string]struct {
		chart apis.HelmChart
		now   state
		want  bool
	}{
		"failed installation":            {apis.HelmChart{}, state{1, failed, "new", release.Installed}, false},
		"failed adoption":                {adopting, state{1, failed, "new", release.Installed}, true},
		"earlier adoption":               {apis.HelmChart{}, state{2, failed, "new", release.Adopted}, true},
		"release of the helm command":    {apis.HelmChart{}, state{1, deployed, "", ""}, true},
		"its failed upgrade":             {apis.HelmChart{}, state{2, failed, "new", release.Upgraded}, true},
		"adoption, status not yet there": {adopting, state{1, deployed, "new", release.Adopted}, false},
		"failed upgrade after adoption":  {worked, state{2, failed, "new", release.Upgraded}, false},
		"deleted namespace":              {worked, state{}, false},
	} {
		if got := keepsRelease(c.chart, c.now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
