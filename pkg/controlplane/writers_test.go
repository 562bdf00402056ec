package controlplane_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// writerManifest takes the name, further fields of the spec, the claim, and the image.
const writerManifest = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s}, spec: {%[2]s selector: {matchLabels: {app: %[1]s}}, template: {
  metadata: {labels: {app: %[1]s}},
  spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: %[3]s}}], containers: [{name: c, image: "%[4]s", volumeMounts: [{name: v, mountPath: /v}]}]}}}}`

// deployer writes Deployments as the usual clients do, and keeps the warnings of the API server.
type deployer struct {
	testing.TB
	kube     kubernetes.Interface
	warnings []string
}

// HandleWarningHeader implements rest.WarningHandler.
func (d *deployer) HandleWarningHeader(_ int, _, text string) { d.warnings = append(d.warnings, text) }

// revision is one version of a manifest, and the strategy that must result from it.
type revision struct{ spec, claim, want string }

func (r revision) manifest(t testing.TB, name string, number int) []byte {
	return must(yaml.YAMLToJSON(fmt.Appendf(nil, writerManifest, name, r.spec, cmp.Or(r.claim, "once"), fmt.Sprint("app:", number))))(t)
}

func (d *deployer) patch(name string, kind types.PatchType, patch []byte, subresource ...string) *appsv1.Deployment {
	d.Helper()
	return must(d.kube.AppsV1().Deployments("writers").Patch(d.Context(), name, kind, patch, metav1.PatchOptions{FieldManager: "test"}, subresource...))(d)
}

func (d *deployer) applyOnServer(name string, _, manifest []byte) *appsv1.Deployment {
	d.Helper()
	return d.patch(name, types.ApplyPatchType, manifest)
}

// merge sends the patch that Helm computes on the client.
func (d *deployer) merge(name string, previous, manifest []byte) *appsv1.Deployment {
	d.Helper()
	deployments := d.kube.AppsV1().Deployments("writers")
	if previous == nil {
		var created appsv1.Deployment
		must(0, json.Unmarshal(manifest, &created))(d)
		return must(deployments.Create(d.Context(), &created, metav1.CreateOptions{FieldManager: "test"}))(d)
	}
	live := must(json.Marshal(must(deployments.Get(d.Context(), name, metav1.GetOptions{}))(d)))(d)
	schema := must(strategicpatch.NewPatchMetaFromStruct(appsv1.Deployment{}))(d)
	return d.patch(name, types.StrategicMergePatchType, must(strategicpatch.CreateThreeWayMergePatch(previous, manifest, live, schema, true))(d))
}

// applyOnClient is merge, with the annotation of kubectl apply.
func (d *deployer) applyOnClient(name string, previous, manifest []byte) *appsv1.Deployment {
	d.Helper()
	var object map[string]any
	must(0, json.Unmarshal(manifest, &object))(d)
	object["metadata"] = map[string]any{"name": name, "annotations": map[string]string{corev1.LastAppliedConfigAnnotation: string(manifest)}}
	return d.merge(name, previous, must(json.Marshal(object))(d))
}

func strategyOf(d *appsv1.Deployment) string {
	if limits := d.Spec.Strategy.RollingUpdate; limits != nil {
		return limits.MaxSurge.String() + " " + limits.MaxUnavailable.String()
	}
	return string(d.Spec.Strategy.Type)
}

// singleWritersStopFirst checks the strategy of Deployments with claims through series of manifests.
func singleWritersStopFirst(t testing.TB, p *plane, cfg config.Config) {
	d := &deployer{TB: t}
	rest := must(clientcmd.BuildConfigFromFlags("", cfg.Kubeconfig.Path))(t)
	rest.WarningHandler, rest.QPS = d, -1
	d.kube = must(kubernetes.NewForConfig(rest))(t)
	must(d.kube.CoreV1().Namespaces().Create(p.ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "writers"}}, metav1.CreateOptions{}))(t)
	d.createClaim("once", corev1.ReadWriteOnce)
	d.createClaim("many", corev1.ReadWriteMany)
	d.pathsOfOldDeployments()
	d.newPodNamesItsPredecessor(p)

	const stopFirst, defaults = "0 1", "25% 25%"
	limits := func(fields string) string { return "strategy: {rollingUpdate: {" + fields + "}}," }
	single, spelledOut := revision{want: stopFirst}, revision{spec: limits("maxSurge: 25%, maxUnavailable: 25%"), want: stopFirst}
	recreate := revision{spec: "strategy: {type: Recreate},", want: "Recreate"}
	two := revision{spec: "replicas: 2,", want: defaults}
	series := map[string][]revision{
		"recreate":    {single, single, recreate, single},
		"replicas":    {single, two, {spec: "replicas: 1,", want: stopFirst}, two, recreate},
		"opt-out":     {single, {spec: limits("maxSurge: 1, maxUnavailable: 0"), want: "1 0"}, single},
		"both-one":    {single, {spec: limits("maxSurge: 1, maxUnavailable: 1"), want: "1 1"}},
		"available":   {single, {spec: limits("maxUnavailable: 0"), want: "25% 0"}},
		"spelled-out": {spelledOut, spelledOut, {spec: limits("maxSurge: 25%"), want: stopFirst}, recreate},
		"shared":      {{claim: "many", want: defaults}, single, {claim: "many", want: defaults}},
		"own":         {{spec: limits("maxSurge: 0, maxUnavailable: 1"), want: stopFirst}, {spec: "replicas: 2," + limits("maxSurge: 0, maxUnavailable: 1"), want: stopFirst}},
		"surge":       {single, {spec: limits("maxSurge: 1"), want: "1 25%"}},
	}
	clients := map[string]func(string, []byte, []byte) *appsv1.Deployment{"server": d.applyOnServer, "client": d.applyOnClient, "merge": d.merge}
	for client, apply := range clients {
		for name, revisions := range series {
			if client == "merge" && name == "surge" {
				continue // the API server cannot tell this patch from that of both-one
			}
			var previous []byte
			for i, r := range revisions {
				manifest := r.manifest(t, client+"-"+name, i)
				if got := strategyOf(apply(client+"-"+name, previous, manifest)); got != r.want {
					t.Errorf("%s-%s, revision %d: got the strategy %s, want %s", client, name, i, got, r.want)
				}
				previous = manifest
			}
			must(0, d.kube.AppsV1().Deployments("writers").Delete(p.ctx, client+"-"+name, metav1.DeleteOptions{}))(t)
		}
	}
}

func (d *deployer) createClaim(name string, mode corev1.PersistentVolumeAccessMode) {
	manifest := fmt.Appendf(nil, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s}, spec: {accessModes: [%s], resources: {requests: {storage: 1Mi}}}}", name, mode)
	must(d.kube.CoreV1().PersistentVolumeClaims("writers").Patch(d.Context(), name, types.ApplyPatchType, manifest, metav1.PatchOptions{FieldManager: "test"}))(d)
}

const newImage = `{"spec": {"template": {"spec": {"containers": [{"name": "c", "image": "app:new"}]}}}}`

// pathsOfOldDeployments updates Deployments whose stored strategy no longer fits them.
func (d *deployer) pathsOfOldDeployments() {
	expect := func(when string, got *appsv1.Deployment, want string, warnings int) {
		d.Helper()
		if strategyOf(got) != want || len(d.warnings) != warnings || warnings > 0 && !strings.Contains(d.warnings[0], "stop the old pod first") {
			d.Errorf("%s: got the strategy %s and the warnings %q, want %s and %d", when, strategyOf(got), d.warnings, want, warnings)
		}
		d.warnings = nil
	}
	// This leaves one replica with the defaults, as earlier releases have stored it.
	expect("two replicas", d.merge("scaled", nil, revision{spec: "replicas: 2,"}.manifest(d, "scaled", 0)), "25% 25%", 0)
	must(d.kube.AppsV1().RESTClient().Patch(types.MergePatchType).AbsPath("/apis/apps/v1/namespaces/writers/deployments/scaled/scale").
		Body([]byte(`{"spec": {"replicas": 1}}`)).DoRaw(d.Context()))(d)
	expect("the first update", d.patch("scaled", types.StrategicMergePatchType, []byte(newImage)), "0 1", 1)
	spelledOut := revision{spec: "strategy: {rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}},"}
	takeOver := `{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "scaled"}, "spec": {"strategy": {"rollingUpdate": {"maxSurge": "25%"}}}}`
	expect("server-side apply by another manager", d.patch("scaled", types.ApplyPatchType, []byte(takeOver)), "0 1", 1)

	first := d.applyOnServer("repeated", nil, spelledOut.manifest(d, "repeated", 0))
	if again := d.applyOnServer("repeated", nil, spelledOut.manifest(d, "repeated", 0)); again.Generation != first.Generation {
		d.Errorf("the same manifest has changed the Deployment: %+v", again.Spec.Strategy)
	}
	d.warnings = nil

	expect("a claim that does not exist", d.merge("early", nil, revision{claim: "late"}.manifest(d, "early", 0)), "0 1", 1)
	expect("a label", d.patch("early", types.MergePatchType, []byte(`{"metadata": {"labels": {"a": "b"}}}`)), "0 1", 0)
	d.createClaim("late", corev1.ReadWriteMany)
	expect("that claim is shared", d.patch("early", types.StrategicMergePatchType, []byte(newImage)), "25% 25%", 0)
}

// newPodNamesItsPredecessor lets a policy delay the deletion of the old pod.
func (d *deployer) newPodNamesItsPredecessor(p *plane) {
	for resource, spec := range map[string]string{
		"ValidatingAdmissionPolicy": `{validations: [{expression: "!oldObject.metadata.name.startsWith('delayed-')"}],
			matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods]}]}}`,
		"ValidatingAdmissionPolicyBinding": "{policyName: delay, validationActions: [Deny]}",
	} {
		plural := strings.Replace(strings.ToLower(resource)+"s", "policys", "policies", 1)
		manifest := fmt.Appendf(nil, "{apiVersion: admissionregistration.k8s.io/v1, kind: %s, metadata: {name: delay}, spec: %s}", resource, strings.ReplaceAll(spec, "\t", " "))
		must(d.kube.AdmissionregistrationV1().RESTClient().Patch(types.ApplyPatchType).Resource(plural).Name("delay").Param("fieldManager", "test").Body(manifest).DoRaw(p.ctx))(d)
	}
	pods := d.kube.CoreV1().Pods("writers")
	await := func(app string, count int) (list []corev1.Pod) {
		p.ready("pods of "+app, func(ctx context.Context) error {
			list = must(pods.List(ctx, metav1.ListOptions{LabelSelector: "app=" + app}))(d).Items
			if len(list) != count || pods.Delete(ctx, list[0].Name, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}) == nil {
				return fmt.Errorf("there are %d, or the policy does not apply yet", len(list))
			}
			return nil
		})
		return list
	}
	for app, spec := range map[string]string{"delayed-default": "", "delayed-surge": "strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}},"} {
		d.merge(app, nil, revision{spec: spec}.manifest(d, app, 0))
		old := await(app, 1)[0]
		d.patch(app, types.StrategicMergePatchType, []byte(newImage))
		for _, pod := range await(app, 2) {
			if want := pod.UID != old.UID && spec == ""; podclaims.Replaces(&pod, old.UID) != want {
				d.Errorf("pod %s follows %s, and has the annotations %v", pod.Name, old.Name, pod.Annotations)
			}
		}
	}
}
