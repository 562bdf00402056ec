package supportbundle

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestBundleContainsNoPasswordsFromPods(t *testing.T) {
	t.Parallel()
	const password = "hunter2hunter2"
	for where, put := range map[string]func(*corev1.Pod, *observe.Evidence){
		"arguments": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Spec.Containers[0].Args = []string{"--requirepass", password}
		},
		"command": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Spec.Containers[0].Command = []string{"sh", "-c", "serve " + password}
		},
		"init container": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Spec.InitContainers = []corev1.Container{{Args: []string{password}}}
		},
		"environment": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "A", Value: password}}
		},
		"annotation": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Annotations = map[string]string{"example.test/dsn": password}
		},
		"probe header": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Spec.Containers[0].LivenessProbe = &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{HTTPHeaders: []corev1.HTTPHeader{{Name: "X-Key", Value: password}}}}}
		},
		"termination message": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Status.ContainerStatuses[0].LastTerminationState.Terminated.Message = password
		},
		"runtime error": func(p *corev1.Pod, _ *observe.Evidence) {
			p.Status.ContainerStatuses[0].State.Waiting = &corev1.ContainerStateWaiting{Reason: "RunContainerError", Message: `exec: "serve ` + password + `": not found`}
		},
		"event of a hook": func(_ *corev1.Pod, e *observe.Evidence) {
			e.Cluster.Events = []corev1.Event{event("Pod", "FailedPostStartHook", "Exec lifecycle hook ([sh "+password+"]) failed")}
		},
		"event of a controller": func(_ *corev1.Pod, e *observe.Evidence) {
			e.Cluster.Events = []corev1.Event{event("Job", "FailedCreate", "Invalid value: "+password)}
		},
		"deployment": func(p *corev1.Pod, e *observe.Evidence) {
			p.Spec.Containers[0].Args = []string{password}
			e.Cluster.Deployments = append(e.Cluster.Deployments, appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: corev1.PodTemplateSpec{Spec: p.Spec}}})
		},
	} {
		e := testEvidence(corev1.Pod{})
		e.Config.DataDir = t.TempDir()
		pod := crashingPod("")
		put(&pod, &e)
		e.Cluster.Pods = []corev1.Pod{pod}
		for name, v := range writeBundle(t, e) {
			if strings.Contains(v, password) {
				t.Errorf("%s: %s has the password", where, name)
			}
		}
	}
}

// writeBundle returns the files of a bundle by name.
func writeBundle(t *testing.T, e observe.Evidence) map[string]string {
	t.Helper()
	archive := filepath.Join(t.TempDir(), "b.tar.gz")
	if err := write(t.Context(), archive, e, Extra{}, source{}); err != nil {
		t.Fatal(err)
	}
	files := unpack(t, archive)
	if !strings.Contains(files["objects/pods.json"], `"name": "web"`) || !strings.Contains(files["report.txt"], "pod shop/web") {
		t.Errorf("the pod is missing: %s", files["report.txt"])
	}
	return files
}

// fill sets all strings below a value.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("text")
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Uint8 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			fill(v.Index(0))
		}
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				fill(v.Field(i))
			}
		}
	}
}

// texts adds the paths at which JSON has text.
func texts(v any, path string, found map[string]bool) {
	switch v := v.(type) {
	case string:
		if v == "text" {
			found[path] = true
		}
	case []any:
		for _, inner := range v {
			texts(inner, path, found)
		}
	case map[string]any:
		for key, inner := range v {
			texts(inner, strings.TrimPrefix(path+"."+key, "."), found)
		}
	}
}

// This test fails when Kubernetes adds a text field to one of the copied types. Decide whether
// users may put secrets into it.
func TestBundleContainsOnlyKnownFieldsOfPods(t *testing.T) {
	t.Parallel()
	var p corev1.Pod
	fill(reflect.ValueOf(&p.Spec).Elem())
	fill(reflect.ValueOf(&p.Status).Elem())
	p.ObjectMeta = metav1.ObjectMeta{Name: "text", Annotations: map[string]string{"a": "text"}}
	data, err := json.Marshal(shareablePod(&p))
	if err != nil {
		t.Fatal(err)
	}
	var plain any
	if err := json.Unmarshal(data, &plain); err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	texts(plain, "", found)
	want := strings.Fields(`metadata.name
		spec.nodeName spec.nodeSelector.text spec.priorityClassName spec.restartPolicy spec.schedulerName
		spec.tolerations.effect spec.tolerations.key spec.tolerations.operator spec.tolerations.value
		spec.volumes.name spec.volumes.persistentVolumeClaim.claimName
		status.conditions.message status.conditions.reason status.conditions.status status.conditions.type
		status.hostIP status.message status.phase status.podIPs.ip status.qosClass status.reason`)
	for _, kind := range []string{"c", "initC"} {
		for _, field := range []string{"image", "imagePullPolicy", "name"} {
			want = append(want, "spec."+kind+"ontainers."+field)
		}
		for _, field := range []string{"containerID", "image", "imageID", "lastState.terminated.reason", "lastState.waiting.reason", "name", "state.terminated.reason", "state.waiting.reason"} {
			want = append(want, "status."+kind+"ontainerStatuses."+field)
		}
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, slices.Sorted(maps.Keys(found))); diff != "" {
		t.Error(diff)
	}
}

func TestOwnObjectsWithoutStatusHaveItsKey(t *testing.T) {
	t.Parallel()
	meta := metav1.ObjectMeta{Name: "a"}
	text, err := json.Marshal([]any{
		listAddon(&apis.Addon{TypeMeta: metav1.TypeMeta{Kind: "Addon"}, ObjectMeta: meta, Spec: apis.AddonSpec{File: "a.yaml"}}),
		listSnapshot(&apis.Snapshot{TypeMeta: metav1.TypeMeta{Kind: "Snapshot"}, ObjectMeta: meta}),
	})
	want := `[{"kind":"Addon","metadata":{"name":"a"},"spec":{"file":"a.yaml"},"status":null},{"kind":"Snapshot","metadata":{"name":"a"},"spec":null,"status":null}]`
	if err != nil || string(text) != want {
		t.Errorf("got %s and %v, want %s", text, err, want)
	}
}

func TestBundleCallsOnlyUnusedDirectoriesUnused(t *testing.T) {
	t.Parallel()
	used := "/storage/" + volumedir.Name("pvc-11111111-1111-1111-1111-111111111111", "shop", "used")
	unused := "/storage/" + volumedir.Name("pvc-22222222-2222-2222-2222-222222222222", "shop", "unused")
	var pv corev1.PersistentVolume
	pv.Spec.Local = &corev1.LocalVolumeSource{}
	volumedir.Place(&pv, "main", used)
	e := testEvidence(corev1.Pod{})
	e.Cluster.Volumes = []corev1.PersistentVolume{pv}
	e.Storage = []observe.Storage{{Node: "main", Inventory: volumedir.Inventory{Dir: "/storage", Volumes: []volumedir.Volume{
		{Path: used, State: volumedir.Present}, {Path: unused, State: volumedir.Present},
	}}}}
	e.Cluster = shareable(e.Cluster)
	report := fmt.Sprint(doctor.Diagnose(e).Findings)
	if strings.Contains(report, used) || !strings.Contains(report, unused) {
		t.Errorf("want advice to delete only %s:\n%s", unused, report)
	}
}
