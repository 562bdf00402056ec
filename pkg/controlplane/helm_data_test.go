package controlplane_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
	"github.com/kelp-project/kelp/pkg/config"
)

// oldDefinition is one of the packaged definitions, with an older version.
const oldDefinition = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: helmchartconfigs.helm.cattle.io}
spec:
  group: helm.cattle.io
  scope: Namespaced
  names: {kind: HelmChartConfig, plural: helmchartconfigs}
  versions: [{name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`

// adopting has objects in and outside its namespace, old definitions, and a hook that can fail.
var adopting = map[string]string{
	"crds/old.yaml":           oldDefinition,
	"templates/greeting.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: greeting-greeting}, data: {text: adopted}}",
	"templates/outside.yaml": `apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: greeting}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: greeting-kept, annotations: {helm.sh/resource-policy: keep}}
`,
	"templates/old.yaml": "{{ if .Values.definition }}\n" + oldDefinition + "{{ end }}",
	"templates/hook.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Values.hook }}, annotations: {helm.sh/hook: post-install}}
`,
}

// adoptedObjectsSurviveFailure fails to install a chart over an existing object, deletes the HelmChart,
// and then installs it.
func (c *charts) adoptedObjectsSurviveFailure() {
	c.content = base64.StdEncoding.EncodeToString(must(charttest.Archive("greeting", "2.0.0", adopting))(c))
	maps := c.kube.CoreV1().ConfigMaps("shop")
	before := must(maps.Create(c.p.ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "greeting-greeting"}}, metav1.CreateOptions{}))(c)
	const spec = `{chartContent: CONTENT, targetNamespace: shop, takeOwnership: true, failurePolicy: reinstall, set: {definition: true, hook: %s}}`
	c.apply("HelmChart", fmt.Sprintf(spec, "in_valid"))
	c.await("a second attempt", func(ctx context.Context) error {
		_, err := c.kube.CoreV1().Secrets("shop").Get(ctx, "sh.helm.release.v1.greeting.v2", metav1.GetOptions{})
		return err
	})
	c.delete()
	c.apply("HelmChart", fmt.Sprintf(spec, "hook"))
	c.awaitState("Deployed", "installed version 2.0.0")
	must(maps.Get(c.p.ctx, "hook", metav1.GetOptions{}))(c) // the hooks of an installation have run
	if now := must(maps.Get(c.p.ctx, before.Name, metav1.GetOptions{}))(c); now.UID != before.UID || now.Data["text"] != "adopted" {
		c.Errorf("the adopted object was %v, and is %v", before, now)
	}
	definitions := c.dynamic.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	if d := must(definitions.Get(c.p.ctx, "helmchartconfigs.helm.cattle.io", metav1.GetOptions{}))(c); strings.Contains(fmt.Sprint(d.Object["spec"]), "v1beta1") {
		c.Errorf("the chart has downgraded a definition: %v", d.Object["spec"])
	}
}

// releaseOfEarlierVersionIsConverted gives the installed release the field manager and status of an
// earlier version of kelp. Then it loses its Secrets, as when its namespace is deleted.
func (c *charts) releaseOfEarlierVersionIsConverted(cfg config.Config) {
	maps := c.kube.CoreV1().ConfigMaps("shop")
	must(maps.Patch(c.p.ctx, "greeting-greeting", types.ApplyPatchType, []byte("{apiVersion: v1, kind: ConfigMap, data: {old: x}}"), metav1.PatchOptions{FieldManager: "kelp"}))(c)
	must(c.resource("HelmChart").Patch(c.p.ctx, "greeting", types.MergePatchType, []byte(`{"status": {"objects": null, "objectsRevision": null}}`), metav1.PatchOptions{}, "status"))(c)
	stop := c.run(cfg)
	c.await("the list of objects", func(ctx context.Context) error {
		o, err := c.resource("HelmChart").Get(ctx, "greeting", metav1.GetOptions{})
		if err == nil && !strings.Contains(fmt.Sprint(o.Object["status"]), "clusterroles") {
			return errors.New("it is missing")
		}
		return err
	})
	stop()
	var applied []string
	for _, e := range must(maps.Get(c.p.ctx, "greeting-greeting", metav1.GetOptions{}))(c).ManagedFields {
		if e.Operation == metav1.ManagedFieldsOperationApply {
			applied = append(applied, e.Manager+" "+e.FieldsV1.String())
		}
	}
	if len(applied) != 1 || !strings.HasPrefix(applied[0], "helm ") || !strings.Contains(applied[0], "f:old") || !strings.Contains(applied[0], "f:text") {
		c.Errorf("the applied fields are %q", applied)
	}

	if err := errors.Join(
		c.kube.CoreV1().Secrets("shop").DeleteCollection(c.p.ctx, metav1.DeleteOptions{}, metav1.ListOptions{LabelSelector: "owner=helm"}),
		c.resource("HelmChart").Delete(c.p.ctx, "greeting", metav1.DeleteOptions{}),
	); err != nil {
		c.Fatal(err)
	}
	defer c.run(cfg)()
	c.await("deletion of the ClusterRole", func(ctx context.Context) error {
		if _, err := c.resource("HelmChart").Get(ctx, "greeting", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return fmt.Errorf("the HelmChart exists: %v", err)
		}
		return nil
	})
	if _, err := c.kube.RbacV1().ClusterRoles().Get(c.p.ctx, "greeting", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		c.Errorf("the ClusterRole of the release is left: %v", err)
	}
	must(c.kube.RbacV1().ClusterRoles().Get(c.p.ctx, "greeting-kept", metav1.GetOptions{}))(c)
	must(c.kube.Discovery().ServerResourcesForGroupVersion("helm.cattle.io/v1"))(c)
	must(c.resource("HelmChartConfig").List(c.p.ctx, metav1.ListOptions{}))(c) // its definition is not the release's
}
